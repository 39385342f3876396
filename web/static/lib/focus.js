// @ts-check
// Moves the focus to a neighbor when the focused control is removed. Otherwise the browser would restart at the top.

/**
 * Controls that may inherit the focus. Destructive buttons are excluded because a held key would trigger them, and text
 * fields because a phone would open its keyboard.
 */
const fallbackControls = 'a, button:not(.remove, .close, .buy, .wire *, .account *)';

/** @type {{ control: Element, neighbors: HTMLElement[] } | undefined} */
let focused;

/**
 * Returns the other controls in the enclosing `part`: first the preceding ones, nearest first, then the following ones.
 */
function neighborsIn(/** @type {Element} */ control, /** @type {string} */ part) {
  const all = /** @type {HTMLElement[]} */ ([...(control.closest(part)?.querySelectorAll(fallbackControls) ?? [])]);
  const before = all.filter((other) => control.compareDocumentPosition(other) & Node.DOCUMENT_POSITION_PRECEDING);
  return [...before.toReversed(), ...all.slice(before.length)];
}

addEventListener('focusin', ({ target: control }) => {
  focused = control instanceof Element ? { control, neighbors: [...neighborsIn(control, '.region'), ...neighborsIn(control, 'main')] } : undefined;
});
addEventListener('pointerdown', () => (focused = undefined));

new MutationObserver(() => {
  if (!focused || focused.control.isConnected || document.activeElement !== document.body) return;
  focused.neighbors.find((neighbor) => neighbor.offsetParent)?.focus({ preventScroll: true });
}).observe(document.body, { childList: true, subtree: true });
