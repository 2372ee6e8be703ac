// Creates and updates elements. A string always becomes a text node, so nothing from the cluster can turn into markup.

function fill(element, properties, children) {
    for (const [name, value] of Object.entries(properties ?? {})) {
        if (name.startsWith('on')) element[name] = value;
        else if (name === 'style')
            Object.entries(value).forEach(([key, text]) => element.style.setProperty(key, text)); // the policy forbids the attribute
        else if (value != null && value !== false) element.setAttribute(name, value === true ? '' : value);
    }
    element.append(...nodesOf(children));
    return element;
}

// Control characters are spelled out, because text that is copied from a page is often pasted into a terminal.
const visible = text => `${text}`.replace(/[^\P{Cc}\t\n\r]/gu, c => `\\x${c.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);

function nodesOf(children) {
    return [children]
        .flat(Infinity)
        .filter(child => child != null && child !== false && child !== '')
        .map(child => (child instanceof Node ? child : document.createTextNode(visible(child))));
}

// h('td.number', {title: 'Rows'}, 42): a tag with classes, attributes or handlers, and children. The second is optional.
export function h(selector, ...rest) {
    const [tag, ...classes] = selector.split('.');
    const properties = rest[0]?.constructor === Object ? rest.shift() : null;
    const element = fill(document.createElement(tag), properties, rest);

    if (classes.length > 0) element.classList.add(...classes);
    return element;
}

export function svg(tag, properties, ...children) {
    return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), properties, children);
}

export function replace(parent, ...children) {
    parent.replaceChildren(...nodesOf(children));
}

const keyOf = node => node.dataset?.key;

function updateNode(old, fresh) {
    if (old.nodeType === Node.TEXT_NODE) {
        if (old.data !== fresh.data) old.data = fresh.data;
        return;
    }
    for (const {name} of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    for (const {name, value} of fresh.attributes) {
        if (old.getAttribute(name) === value) continue;
        if (name === 'style') old.style.cssText = value;
        else old.setAttribute(name, value);
    }
    old.onclick = fresh.onclick;
    update(old, [...fresh.childNodes]);
}

// Like replace(), but keeps unchanged nodes, and with them the focus, the selection and a screen reader's position. An element with
// data-key is reused only for that key, so a button cannot switch to another session just as the user clicks it.
export function update(parent, ...children) {
    const fresh = nodesOf(children),
        keys = new Set(fresh.map(keyOf));
    let at = parent.firstChild;

    for (const node of fresh) {
        while (at !== null && keyOf(at) !== undefined && !keys.has(keyOf(at))) {
            const gone = at;

            at = at.nextSibling;
            gone.remove();
        }
        if (at !== null && at.nodeName === node.nodeName && keyOf(at) === keyOf(node)) {
            updateNode(at, node);
            at = at.nextSibling;
        } else {
            parent.insertBefore(node, at);
        }
    }
    while (at !== null) {
        const gone = at;

        at = at.nextSibling;
        gone.remove();
    }
}
