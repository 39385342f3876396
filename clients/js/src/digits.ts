/** Converts Arabic and Persian digits to ASCII. In both ranges, the last four bits of a code point are its value. */
export const asciiDigits = (text: string): string => text.replace(/[\u0660-\u0669\u06f0-\u06f9]/g, (digit) => `${digit.charCodeAt(0) % 16}`);
