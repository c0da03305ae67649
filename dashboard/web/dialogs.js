// Modal dialogs and passing messages.
import { h } from './dom.js';

let toastTimer;

/** Shows a message, which screen readers announce. An error stays until it is dismissed. */
export function toast(message, tone = 'good') {
    const region = document.getElementById('toast');
    const dismiss = () => region.replaceChildren();
    region.replaceChildren(
        h('div.notice', { 'data-tone': tone }, h('span', message),
            h('button.link', { type: 'button', onclick: dismiss }, 'Dismiss')));
    clearTimeout(toastTimer);
    if (tone !== 'bad') toastTimer = setTimeout(dismiss, 6000);
}

/** Resolves to the value of the button that closed the dialog. The first button has the focus. */
export function showDialog(title, content, buttons) {
    const dialog = h('dialog', { 'aria-labelledby': 'dialog-title' },
        h('h2', { id: 'dialog-title' }, title),
        content,
        h('form.actions', { method: 'dialog' }, buttons));
    dialog.querySelector('form button').autofocus = true;
    document.body.append(dialog);
    dialog.showModal();
    return new Promise((resolve) => {
        dialog.addEventListener('close', () => {
            dialog.remove();
            resolve(dialog.returnValue);
        });
    });
}

/** Resolves to true if the user confirms. */
export async function confirm(title, content, label, kind) {
    const buttons = [h('button', 'Go back'), h('button', { value: 'yes', class: kind }, label)];
    return (await showDialog(title, content, buttons)) === 'yes';
}
