// Changes a page in place, so that focus, selection, typed text and open dialogs stay.

/**
 * Makes the children of `old` equal to those of `fresh`, whose nodes it may take.
 * @param {Element} old
 * @param {ParentNode} fresh
 */
export function morphChildren(old, fresh) {
  const nodes = [...fresh.childNodes];
  const wanted = new Set(nodes.map(idOf));
  /** @type {Map<string, ChildNode>} */
  const byId = new Map();
  for (const child of [...old.children].filter((it) => it.id)) {
    if (wanted.has(child.id)) byId.set(child.id, child);
    else child.remove();
  }
  let next = old.firstChild;
  for (const node of nodes) {
    const id = idOf(node);
    const candidate = id ? byId.get(id) : next && !idOf(next) ? next : null;
    if (candidate?.nodeName !== node.nodeName) {
      old.insertBefore(node, next);
      continue;
    }
    // Moving a node takes its focus away, so move the nodes before it instead.
    while (next && next !== candidate && candidate.contains(document.activeElement)) {
      const passed = next;
      next = next.nextSibling;
      old.append(passed);
    }
    if (candidate === next) next = next.nextSibling;
    else old.insertBefore(candidate, next);
    morph(candidate, node);
  }
  while (next) {
    const surplus = next;
    next = next.nextSibling;
    surplus.remove();
  }
}

/** @param {Node} node */
function idOf(node) {
  return node instanceof Element ? node.id : "";
}

/**
 * @param {Node} old
 * @param {Node} fresh
 */
function morph(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (!(old instanceof Element && fresh instanceof Element)) {
    old.nodeValue = fresh.nodeValue;
    return;
  }
  for (const name of old.getAttributeNames()) {
    // The user opens and closes details, and a button is busy until its answer comes.
    if (!fresh.hasAttribute(name) && name !== "open" && name !== "aria-busy") old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  morphChildren(old, fresh);
}
