import type { Money } from './types.js';

/**
 * Returns a currency's number of decimals under ISO 4217, in which cartd counts. Intl knows only the customary number,
 * such as 0 for the Iraqi dinar, which has 3.
 */
function decimalsOf(currency: string): number {
  if (/BIF|CLP|DJF|GNF|ISK|JPY|KMF|KRW|PYG|RWF|UGX|VND|VUV|XAF|XOF|XPF/.test(currency)) return 0;
  return /BHD|IQD|JOD|KWD|LYD|OMR|TND/.test(currency) ? 3 : 2;
}

/**
 * Formats an amount in minor units, as in "€14.00" or "¥1,400". An amount that is not known yet becomes "…".
 * @param locale defaults to English instead of the runtime's locale, so that a server and a browser render the same text
 */
export function formatMoney(money: Money | null | undefined, locale = 'en'): string {
  if (!money) return '…';
  const { amount, currency } = money;
  const decimals = decimalsOf(currency);
  const format = new Intl.NumberFormat(locale, { style: 'currency', currency, minimumFractionDigits: decimals, maximumFractionDigits: decimals });
  return format.format(amount / 10 ** decimals);
}
