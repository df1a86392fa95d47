// Elements of the page. What comes from nodes only ever becomes text.
// @ts-check

/** @param {string} id @returns {HTMLElement} */
export function at(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`The page has no #${id}.`);
  return found;
}

/**
 * An element with text or other elements in it.
 * @param {string} tag
 * @param {string} className
 * @param {...(string | Node)} children
 */
export function make(tag, className, ...children) {
  const out = document.createElement(tag);
  if (className) out.className = className;
  out.append(...children);
  return out;
}

/** Changes the text only if it is another one, so that a reader isn't told the same twice.
 * @param {HTMLElement} where @param {string} text */
export function say(where, text) {
  if (where.textContent !== text) where.textContent = text;
}

/** A link is known by its target, because its text may be a count. @param {Element} control */
const labelOf = (control) => control.getAttribute("href") ?? control.textContent;

/** Returns a function that restores the keyboard's focus, if an update has dropped it. The focus goes to the same control
 * of the item with the same `data-id`, or else to that item's first control. */
export function noteFocus() {
  const focused = document.activeElement;
  const id = focused?.closest("[data-id]")?.getAttribute("data-id");
  return () => {
    if (!focused || document.activeElement !== document.body) return;
    const item = [...document.querySelectorAll("[data-id]")].find((each) => each.getAttribute("data-id") === id);
    const controls = /** @type {HTMLElement[]} */ ([...(item?.querySelectorAll("a, button, input") ?? [])]);
    (controls.find((each) => labelOf(each) === labelOf(focused)) ?? controls[0])?.focus({ preventScroll: true });
  };
}

/** Keeps the focus. Moves as few children as possible, because a move loses scrolling and selected text.
 * @param {HTMLElement} parent @param {HTMLElement[]} children */
export function updateChildren(parent, children) {
  const restoreFocus = noteFocus();
  /** @type {Set<Element>} */
  const kept = new Set(children);
  for (const child of [...parent.children]) if (!kept.has(child)) child.remove();
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next) next = child.nextElementSibling;
    else parent.insertBefore(child, next);
  }
  restoreFocus();
}
