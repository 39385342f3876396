// @ts-check
// When the control that has the focus leaves the page, its neighbour takes over: a browser would begin again at the top.

/** Nothing that removes, buys, cuts or kills: a key that is held down would go on there. No field, which a phone would open. */
const heirs = 'a, button:not(.remove, .close, .buy, .wire *, .account *)';

/** @type {{ control: Element, neighbours: HTMLElement[] } | undefined} */
let focused;

/** The other controls in a part of the page: those before a control, the nearest first, and then those after it. */
function around(/** @type {Element} */ control, /** @type {string} */ part) {
  const all = /** @type {HTMLElement[]} */ ([...(control.closest(part)?.querySelectorAll(heirs) ?? [])]);
  const before = all.filter((other) => control.compareDocumentPosition(other) & Node.DOCUMENT_POSITION_PRECEDING);
  return [...before.toReversed(), ...all.slice(before.length)];
}

addEventListener('focusin', ({ target: control }) => {
  focused = control instanceof Element ? { control, neighbours: [...around(control, '.region'), ...around(control, 'main')] } : undefined;
});
addEventListener('pointerdown', () => (focused = undefined));

new MutationObserver(() => {
  if (!focused || focused.control.isConnected || document.activeElement !== document.body) return;
  focused.neighbours.find((neighbour) => neighbour.offsetParent)?.focus({ preventScroll: true });
}).observe(document.body, { childList: true, subtree: true });
