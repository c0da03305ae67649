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

let tableName;

/** Sets the table that questions name. */
export function setDialogTable(name) {
    tableName = name;
}

// A dialog is about the page on which it was opened.
addEventListener('pagechange', () => {
    for (const dialog of document.querySelectorAll('dialog')) dialog.close('');
});

function openDialog(title, ...content) {
    const dialog = h('dialog', { 'aria-labelledby': 'dialog-title' },
        h('h2', { id: 'dialog-title' }, title), content);
    document.body.append(dialog);
    dialog.showModal();
    return new Promise((resolve) => {
        dialog.addEventListener('close', () => {
            dialog.remove();
            resolve(dialog.returnValue);
        });
    });
}

const tableNote = () => h('p.note', 'In the table ', h('span.name', tableName));

/** Resolves to the value of the button that closed the dialog. The first button has the focus. */
export function showDialog(title, content, buttons) {
    const form = h('form.actions', { method: 'dialog' }, buttons);
    form.querySelector('button').autofocus = true;
    return openDialog(title, content, form);
}

/** Shows fields until the user goes back, or `save` succeeds. Its error appears in the form. */
export function showForm(title, fields, label, save) {
    const problem = h('p.error-text', { role: 'alert' });
    const close = () => problem.closest('dialog').close();
    const onsubmit = (event) => {
        event.preventDefault();
        save().then(close, (error) => {
            if (problem.isConnected) problem.textContent = error.message;
            else toast(error.message, 'bad');
        });
    };
    return openDialog(title, tableNote(), h('form', { onsubmit }, fields, problem,
        h('div.actions', h('button', { type: 'button', onclick: close }, 'Go back'),
            h('button.primary', label))));
}

/** Resolves to true if the user confirms. */
export async function confirm(title, content, label, kind) {
    const buttons = [h('button', 'Go back'), h('button', { value: 'yes', class: kind }, label)];
    return (await showDialog(title, [tableNote(), content], buttons)) === 'yes';
}
