// `cartd-client/ui` has the helpers that a cart page needs in any framework, on the server and in the browser.
export { parseCartForm, type FormCommand } from './forms.js';
export { isSavedForLater, notSavedForLater, quotedLines, savedForLater, type QuotedLine } from './lines.js';
export { formatMoney } from './money.js';
export { defaultTexts, describeMessage, describeProblem, type TextOptions, type Texts } from './texts.js';
