// Builds and updates the DOM. Strings only ever become text nodes, so stored markup is inert.

const isPresent = (value) => value !== null && value !== undefined && value !== false;

// These are assigned as properties instead of attributes.
const properties = ['onclick', 'onchange', 'onsubmit', 'chartData', 'checked', 'indeterminate'];

const svgTags = ['svg', 'path', 'foreignObject'];

/**
 * Creates an element: h('a.muted', {href}, 'text'). The attributes are optional. Children may be
 * nested arrays, and null, undefined and false are left out. `data-key` names an element for
 * patchChildren().
 */
export function h(selector, ...children) {
    const [tag, ...classes] = selector.split('.');
    const element = svgTags.includes(tag)
        ? document.createElementNS('http://www.w3.org/2000/svg', tag)
        : document.createElement(tag);
    if (classes.length > 0) element.setAttribute('class', classes.join(' '));
    const attributes = children[0]?.constructor === Object ? children.shift() : {};
    for (const [name, value] of Object.entries(attributes)) {
        if (properties.includes(name)) element[name] = value;
        else if (isPresent(value)) element.setAttribute(name, value === true ? '' : value);
    }
    for (const child of children.flat(Infinity).filter(isPresent)) element.append(child);
    return element;
}

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ''}`;

/**
 * Makes the children of `target` equal to those of `source` with few changes, so that focus,
 * scrolling, typed text and open <details> survive a live update. Takes nodes out of `source`.
 */
export function patchChildren(target, source) {
    const existing = new Map();
    for (const node of target.childNodes) {
        if (!existing.has(identity(node))) existing.set(identity(node), []);
        existing.get(identity(node)).push(node);
    }
    const wanted = [...source.childNodes].map((node) => {
        const match = existing.get(identity(node))?.shift();
        if (match) patch(match, node);
        return match ?? node;
    });
    for (const node of [...existing.values()].flat()) node.remove();

    // Moving a node would blur it, so the others move around the one that has the focus.
    let next = target.firstChild;
    for (const node of wanted) {
        if (node === next || node.contains(document.activeElement)) next = node.nextSibling;
        else target.insertBefore(node, next);
    }
}

function patch(target, source) {
    if (target.nodeType === Node.TEXT_NODE) {
        if (target.data !== source.data) target.data = source.data;
        return;
    }
    for (const name of target.getAttributeNames()) {
        if (name !== 'open' && !source.hasAttribute(name)) target.removeAttribute(name);
    }
    for (const { name, value } of source.attributes) {
        if (target.getAttribute(name) !== value) target.setAttribute(name, value);
    }
    for (const name of properties) {
        if (name in source) target[name] = source[name];
    }
    if (!('chartData' in source)) patchChildren(target, source);
}
