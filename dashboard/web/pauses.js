// The pauses that have an end or a partition key.
import { actionButton } from './actions.js';
import { post } from './api.js';
import { facts } from './components.js';
import { showForm, toast } from './dialogs.js';
import { h } from './dom.js';

/**
 * @typedef {Record<string, boolean>} Info The flags of /api/info.
 * @typedef {{queue: string, partition_key: string, hold?: string, since?: string, until?: string,
 *     paused_in_all_queues?: boolean}} Key
 */

/**
 * Only the fields that are left empty cover all queues or keys, so the form says that in each.
 * @param {Info} info
 * @param {{queue: string | null, partition_key?: string}} suggested
 */
async function askForPause(info, { queue, partition_key: key }) {
    /** @param {string} label @param {string | null | undefined} value @param {string} placeholder */
    const input = (label, value, placeholder) => h('input', { 'aria-label': label, value, placeholder });
    const fields = {
        queue: input('Queue', queue, 'all queues'),
        partition_key: input('Key', key, 'all keys'),
        for: input('For', null, 'until resumed'),
    };
    const form = [
        facts([
            ['Queue', info.has_queues && fields.queue],
            ['Key', info.has_partition_keys && !info.redacts && fields.partition_key],
            ['For', fields.for],
        ]),
        h('p', 'Write a length such as 10m. No worker starts such a job meanwhile. Running jobs finish.'),
    ];
    // A name that comes from a row stays as it is, even if it ends with a space.
    /** @param {HTMLInputElement} field */
    const valueOf = (field) => (field.value === field.defaultValue ? field.value : field.value.trim()) || null;
    await showForm('Pause jobs', form, 'Pause', async () => {
        await post('pause', Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, valueOf(field)])));
        toast('Paused. Workers follow within 2 s.');
    });
}

/** @param {Info} info @param {string | null} queue The name to suggest. */
export const newPauseButton = (info, queue) =>
    info.has_control_tables && actionButton(info, 'Pause…', () => askForPause(info, { queue }));

/**
 * A key that is paused in all queues is also resumed in all.
 * @param {Info} info
 * @param {Key} key
 */
export function keyPauseButton(info, key) {
    const name = key.partition_key;
    if (!key.hold?.startsWith('paused')) {
        return actionButton(info, 'Pause…', () => askForPause(info, key), { name: `Pause key ${name}` });
    }
    const resume = async () => {
        const queue = key.paused_in_all_queues ? null : key.queue || null;
        await post('resume', { queue, partition_key: name });
        toast(`Resumed key ${name}. Workers follow within 2 s.`);
    };
    const label = key.paused_in_all_queues && info.has_queues ? 'Resume in all queues' : 'Resume';
    return actionButton(info, label, resume, { name: `Resume key ${name}`, kind: 'primary' });
}
