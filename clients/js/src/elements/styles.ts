// The styles of all elements. Sizes are in em, because pages often shrink the rem.
const theme = `
:host {
  --_accent: var(--cartd-accent, light-dark(#1b1d21, #f3f4f6));
  --_on-accent: var(--cartd-on-accent, light-dark(#fff, #17191c));
  --_background: var(--cartd-background, light-dark(#fff, #1b1d21));
  --_text: var(--cartd-text, light-dark(#1b1d21, #f3f4f6));
  --_error: var(--cartd-error, light-dark(#b3261e, #ffaba3));
  --_radius: var(--cartd-radius, .5em);
  --_muted: color-mix(in srgb, var(--_text) 70%, var(--_background));
  --_edge: color-mix(in srgb, var(--_text) 48%, var(--_background));
  --_line: color-mix(in srgb, var(--_text) 12%, var(--_background));
  --_tint: color-mix(in srgb, var(--_text) 4%, var(--_background));
  display: inline-block;
  position: relative;
  vertical-align: middle;
}
/* System colors follow the page's color scheme too. */
@supports not (color: light-dark(#000, #fff)) {
  :host {
    --_accent: var(--cartd-accent, CanvasText);
    --_on-accent: var(--cartd-on-accent, Canvas);
    --_background: var(--cartd-background, Canvas);
    --_text: var(--cartd-text, CanvasText);
    --_error: var(--cartd-error, color-mix(in srgb, #f43 65%, CanvasText));
  }
}
:host(cartd-cart) { display: contents; }
:host([inline]) { display: block; width: 100%; }
:host([hidden]), [hidden] { display: none !important; }
* { box-sizing: border-box; min-width: 0; margin: 0; padding: 0; }
:focus-visible { outline: 2px solid var(--_accent); outline-offset: 2px; }
svg { flex: none; width: 1.25em; height: 1.25em; fill: none; stroke: currentColor; stroke-width: 1.7; stroke-linecap: round; stroke-linejoin: round; }
.muted { color: var(--_muted); font-size: .875em; }
.unseen { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }`;

const controls = `
button, input, select { border: 0; border-radius: var(--_radius); background: none; color: inherit; font: inherit; }
button, .count { display: inline-flex; align-items: center; justify-content: center; gap: .35em; }
button { cursor: pointer; touch-action: manipulation; }
.primary, .secondary { min-height: 2.75em; padding: .4em 1.25em; border: 1px solid var(--_edge); font-weight: 600; }
.primary { width: 100%; border-color: transparent; background: var(--_accent); color: var(--_on-accent); }
.primary:hover { background: color-mix(in srgb, var(--_accent) 90%, var(--_on-accent)); }
.primary:is(:disabled, [aria-disabled=true]) { background: var(--_line); color: var(--_muted); cursor: default; }
:is(.secondary, .close, .chip, .stepper button):hover { background: var(--_line); }
.link { min-height: 2.5em; color: var(--_muted); font-size: .875em; text-decoration: underline; text-underline-offset: .2em; }
.link:hover { color: var(--_text); }

.add { display: grid; place-items: center; }
.add > * { display: block; grid-area: 1 / 1; }
.add:not([data-added]) svg, [data-added] slot { opacity: 0; }
.add ~ div { contain: inline-size; }
.count { min-height: 2.75em; padding: 0 .35em; }
.count svg { width: 1.6em; height: 1.6em; }
.badge { min-width: 1.8em; padding: 0 .5em; border-radius: 1em; font-size: .75em; font-weight: 600; line-height: 1.8; text-align: center; }
.badge:not([data-empty]) { background: var(--_accent); color: var(--_on-accent); }

.message { margin-top: .6em; padding: .6em .9em; border-radius: var(--_radius); background: color-mix(in srgb, currentColor 12%, transparent); font-size: .875em; scroll-margin: 1em; }
.message.error { background: color-mix(in srgb, var(--_error) 10%, var(--_background)); color: var(--_error); }

fieldset { margin-top: 1.75em; border: 0; }
legend, h3 { margin-bottom: .6em; font-size: 1em; font-weight: 600; }
.fields { display: flex; flex-wrap: wrap; align-items: end; gap: .75em; }
.field { position: relative; display: grid; flex: 1 1 100%; gap: .25em; }
.postal_code, .city, .region, :not(.email, legend) + .country { flex-basis: 40%; }
.field span { color: var(--_muted); font-size: .875em; }
.field :is(input, select) { width: 100%; height: 2.75em; padding: 0 .75em; border: 1px solid var(--_edge); background: var(--_background); outline-offset: -1px; }
.field select { appearance: none; padding-inline-end: 2em; text-overflow: ellipsis; }
.field svg { position: absolute; grid-area: 2 / 1 / 3; inset-inline-end: .6em; bottom: .75em; pointer-events: none; }
.field :is(:user-invalid, [aria-invalid]) { border-color: var(--_error); outline-color: var(--_error); }
.field:dir(rtl) input { unicode-bidi: plaintext; text-align: right; }
:is(.email, .postal_code, .tax_id) input { direction: ltr; }
.fields:has(.fault) { align-items: start; }
.fault { display: block; margin-top: .2em; font-size: .875em; }
.fault.error { color: var(--_error); }
.fault.warning { padding-inline-start: .6em; border-inline-start: 3px solid #c77700; }
[data-collapsed] { cursor: pointer; }
[data-collapsed] span { padding: .2em 0; text-decoration: underline; text-underline-offset: .2em; }
[data-collapsed] span::before { content: '+'; content: '+' / ''; display: inline-block; width: 1em; }
.field[data-collapsed] input { position: absolute; height: 100%; clip-path: inset(50%); }
.choice { display: flex; align-items: center; gap: .75em; min-height: 2.75em; margin-top: .5em; cursor: pointer; }
.choice + fieldset { margin-top: 1em; }
.option { padding: .75em; border: 1px solid var(--_line); border-radius: var(--_radius); }
legend + .option { margin-top: 0; }
.option:has(:checked) { border-color: var(--_accent); background: var(--_tint); }
slot[name=fields] { display: grid; accent-color: var(--_accent); }
::slotted([slot=fields]) { margin-top: 1.25em; }
.choice input { flex: none; width: 1.1em; height: 1.1em; accent-color: var(--_accent); }`;

// The panel's font is at least 16px, because iOS zooms in on smaller fields.
const contents = `
.panel { background: var(--_background); color: var(--_text); font-size: max(1em, 16px); line-height: 1.4; text-align: start; overflow-wrap: anywhere; }
.header { display: flex; align-items: center; justify-content: space-between; flex: none; min-height: 4em; padding: 0 1.25em; border-bottom: 1px solid var(--_line); }
h2 { font-size: 1.2em; font-weight: 600; }
h2:focus-visible, #outcome { outline: 0; }
.close { width: 2.75em; height: 2.75em; margin-inline-end: -.75em; }
.body { position: relative; padding: 0 1.25em 1.5em; }
.empty { display: grid; flex: 1; place-content: center; justify-items: center; gap: .75em; padding: 4em 1.25em; text-align: center; }
:is(.empty, #outcome) svg { width: 4.5em; height: 4.5em; padding: 1.1em; border-radius: 50%; background: var(--_tint); color: var(--_muted); }

.line { display: grid; grid-template-columns: auto 1fr auto; column-gap: 1em; padding: 1.1em 0; border-bottom: 1px solid var(--_line); }
.image { position: relative; display: grid; grid-row: span 2; place-items: center; width: 4.75em; height: 4.75em; overflow: hidden; border-radius: var(--_radius); background: var(--_tint); color: var(--_edge); }
.image img { position: absolute; width: 100%; height: 100%; background: inherit; object-fit: cover; }
[data-broken] { opacity: 0; }
/* Not every browser can hyphenate, so a long word moves the price down before it breaks. */
.product { display: flex; flex-wrap: wrap; grid-column: -3 / -1; column-gap: 1em; overflow-wrap: break-word; }
.product div { flex: 1 1 min-content; }
.title { font-weight: 600; }
.title, dt { -webkit-hyphens: auto; hyphens: auto; hyphenate-limit-chars: 12; }
.price, dd { flex: none; margin-inline-start: auto; font-variant-numeric: tabular-nums; white-space: nowrap; }
.controls { display: flex; flex-wrap: wrap; grid-column: -3 / -1; align-items: end; justify-content: space-between; margin-top: .5em; }
.save { grid-column: 2 / -1; justify-self: start; margin-bottom: -.75em; }
.saved { margin-top: 1.75em; }
.empty + .saved { margin: 0 1.25em 1.5em; }
.line .messages { grid-column: 1 / -1; }
.stepper { display: flex; border: 1px solid var(--_line); border-radius: var(--_radius); }
.stepper > * { width: 2.25em; height: 2.25em; outline-offset: -1px; }
.stepper input { width: 2.75em; text-align: center; }

.codes form { display: flex; align-items: end; gap: .5em; margin-top: 1.1em; }
.codes .secondary { flex: none; }
.chip { margin-top: .7em; margin-inline-end: .4em; padding: .4em .7em; border: 1px solid var(--_line); background: var(--_tint); font-size: .875em; }

.footer { display: grid; padding: 1em 1.25em 1.25em; border-top: 1px solid var(--_line); background: var(--_tint); }
.footer .primary { min-height: 3.1em; margin-top: .75em; }
.goods { margin-bottom: .6em; padding-bottom: .5em; border-bottom: 1px solid var(--_line); }
dl div, .total { display: flex; justify-content: space-between; gap: 1em; margin-bottom: .2em; }
dl { font-size: .9375em; }
.sums[aria-busy=true] { color: var(--_muted); }
.total { margin-top: .4em; font-size: 1.15em; font-weight: 600; }
::slotted([slot=footer]) { margin: 1em 0 0; color: var(--_muted); font-size: .8125em; text-align: center; }

.outcome { display: grid; gap: .75em; width: 100%; max-width: 30em; margin: 0 auto; padding: 2em 1.25em; }
#outcome { display: grid; justify-items: center; gap: .4em; margin-bottom: .5em; text-align: center; text-wrap: balance; }
#outcome h3 { margin: .3em 0 0; font-size: 1.2em; }
[data-step=thanks] #outcome svg { background: var(--_accent); color: var(--_on-accent); }
.order { margin-bottom: .5em; padding: 1em 1.25em; border-radius: var(--_radius); background: var(--_tint); }
::slotted([slot=thanks]) { margin: 0 0 .5em; text-align: center; }`;

// Notices are on the side of the payment button where they cannot move it during a click. During the checkout,
// the drawer's footer scrolls with the form, which needs the space on a phone.
const layouts = `
dialog { width: var(--cartd-width, 28em); max-width: 100%; height: 100dvh; max-height: none; margin-inline-start: auto; border: 0; box-shadow: 0 0 3em #0003; }
dialog[open], dialog .contents { display: flex; flex: 1; flex-direction: column; overflow-y: auto; }
dialog::backdrop { background: #0007; }
dialog .notices :is(.message, button) { margin: 0 0 .9em; }
dialog .contents { overscroll-behavior: contain; scroll-padding: 1em; }
:is(.header, .bar) .price { padding: 0 .5em; font-weight: 600; }
@media (min-height: 560px) {
  dialog:not([data-checkout]) .body { flex: 1 0 12em; overflow-y: auto; overscroll-behavior: contain; }
}
/* A sticky element's margin box cannot leave its parent, so a negative margin lets the bar move up over the whole form.
   The margin before it cancels that in the layout. */
.track { margin: 0 -1.25em -.75em; background: inherit; }
.track::before { content: ''; display: block; margin-bottom: 99999px; }
.bar { bottom: 0; display: flex; align-items: center; gap: .5em; margin-top: -99999px !important; padding: .75em 1.25em; background: inherit; }
/* A page may give the footer a transparent background, or less padding than the track's margins assume. */
.bar { -webkit-backdrop-filter: blur(1em); backdrop-filter: blur(1em); }
dialog [data-pinned] { overflow-x: hidden; }
.footer .bar .primary { margin: 0; padding-inline: .4em; }
.bar { flex-wrap: wrap; }
.connection { flex: none; width: 100%; }
.connection:empty { display: contents; }
.bar .connection .message { margin: 0; }
.bar .primary { flex: 1; }
dialog .bar .price { display: none; }
[data-pinned] .message { scroll-margin-bottom: 6em; }
@media (min-height: 400px) {
  .bar { position: sticky; }
}
@media (prefers-reduced-motion: no-preference) {
  dialog[open] { animation: enter .25s ease-out; }
  dialog:dir(rtl) { --_offscreen: -100%; }
  [data-step=payment_waiting] svg { animation: turn 1s linear infinite; }
}
@keyframes turn { to { transform: rotate(1turn); } }
@keyframes enter { from { translate: var(--_offscreen, 100%); } }

.inline { container-type: inline-size; overflow: clip; border: 1px solid var(--_line); border-radius: calc(1.5 * var(--_radius)); }
.inline .footer .notices { order: 1; }
.inline .notices button { margin-top: .6em; }
@container (min-width: 46em) {
  .inline .contents { display: grid; grid-template-columns: 1fr 22em; align-items: start; }
  .track, .bar { position: static; background: none; -webkit-backdrop-filter: none; backdrop-filter: none; }
  .bar .price { display: none; }
  .inline .footer { position: sticky; top: 1em; margin: 1.1em; border: 0; border-radius: var(--_radius); }
}`;

let sheet: CSSStyleSheet | undefined;

/** Returns a constructed style sheet, which a Content Security Policy allows without 'unsafe-inline'. */
export function styleSheet(): CSSStyleSheet {
  if (!sheet) {
    sheet = new CSSStyleSheet();
    sheet.replaceSync(theme + controls + contents + layouts);
  }
  return sheet;
}

const colorProperties = ['accent', 'on-accent', 'background', 'text', 'error'].map((name) => `--cartd-${name}`);

/** Reverts to the default colors if the page's own need a newer browser. They would otherwise be transparent. */
export function dropUnsupportedColors(root: ShadowRoot): void {
  if (CSS.supports('color', 'light-dark(#000, #fff)')) return;
  const style = getComputedStyle(root.host);
  const colors = colorProperties.map((name) => style.getPropertyValue(name));
  if (!colors.some((color) => color.includes('light-dark('))) return;
  const declarations = colorProperties.map((name) => `${name}: initial !important;`);
  const reset = new CSSStyleSheet();
  reset.replaceSync(`:host { ${declarations.join(' ')} }`);
  root.adoptedStyleSheets = [...root.adoptedStyleSheets, reset];
}
