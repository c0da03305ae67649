// No fingerprint always tells causes apart, so an action on an error group first shows its messages.
import { get } from './api.js';
import { confirm } from './dialogs.js';
import { h } from './dom.js';
import { plural } from './format.js';

/**
 * @typedef {{fingerprint: string, summary: string, jobs: number}} Variant
 * @typedef {{state: ?string, queue: ?string, kind?: ?string, fingerprint: string}} Filter
 */

/**
 * Resolves to the fingerprints of the chosen variants and their messages, or to null if none is chosen.
 * Without a choice to make, it keeps the filter's fingerprint.
 * @param {Filter} filter
 * @param {() => boolean} hasLeftPage
 * @returns {Promise<?{fingerprint: string, messages?: string[]}>}
 */
export async function chooseVariants({ state, queue, kind, fingerprint }, hasLeftPage) {
    if (state && !['dead', 'retrying'].includes(state)) return { fingerprint };
    const { error_groups: [group] } = await get('errors', { state, queue, kind, fingerprint }, true);
    /** @type {Variant[]} */
    const variants = group?.variants ?? [];
    if (variants.length < 2) return { fingerprint };

    const isRedacted = variants[0].fingerprint === '';
    const boxes =
        variants.map(() => h('input', { type: 'checkbox', checked: true, disabled: isRedacted }));
    const others = variants.reduce((left, { jobs }) => left - jobs, group.dead + group.retrying);
    const content = [
        h('p', 'The jobs of this group have several messages, which may have different causes.'),
        h('div.variants', variants.map(({ jobs, summary }, at) =>
            h('label', boxes[at], h('b.nowrap', plural(jobs, 'job')), ' ', h('span.mono', summary)))),
        isRedacted && h('p', 'To see them and choose some, run ',
            h('code', `rowq errors --fingerprint ${fingerprint}`), '.'),
        others > 0 && h('p.note', `${plural(others, 'job')} with other messages are included only if `,
            'you choose all.'),
    ];
    if (hasLeftPage() || !(await confirm('Which jobs?', content, 'Continue', 'primary'))) return null;
    const chosen = variants.filter((_, at) => boxes[at].checked);
    if (chosen.length === 0) return null;
    return {
        fingerprint:
            chosen.length < variants.length ? chosen.map((one) => one.fingerprint).join() : fingerprint,
        messages: chosen.map(({ summary }) => summary),
    };
}
