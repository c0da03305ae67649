// Shows the page that the URL names, and keeps it up to date.
//
// A page is a module with load(context), which fetches its data, and render(data, context), which
// returns its content. The context has `query` (URLSearchParams), `info` (from api/info),
// get(path, parameters), isCurrent() and stopPolling(). A page that exports `isLive = false` is not
// polled, and one that exports `needsInfo = false` is shown even if the table cannot be described.
// If a page exports reset(), that is called before each update that is no poll: after a navigation or
// an action. Its open() is called when the user arrives from another page.
import * as api from './api.js';
import { badge, notice } from './components.js';
import { setDialogTable } from './dialogs.js';
import { h, patchChildren } from './dom.js';
import { setDatabaseTime } from './format.js';
import { listenForShortcuts } from './keyboard.js';
import { currentPage, currentSection, interceptLinks, navigate } from './navigation.js';
import * as doctor from './pages/doctor.js';
import * as errors from './pages/errors.js';
import * as jobGroup from './pages/job_group.js';
import * as jobGroups from './pages/job_groups.js';
import * as history from './pages/history.js';
import * as job from './pages/job.js';
import * as jobs from './pages/jobs.js';
import * as keys from './pages/keys.js';
import * as kind from './pages/kind.js';
import * as queues from './pages/queues.js';
import * as schedules from './pages/schedules.js';
import * as workers from './pages/workers.js';
import { showProgress } from './search.js';
import { setUpTableSwitcher } from './table_switcher.js';
import { centreGraph } from './workflow.js';

const pages =
    { '': queues, jobs, job, keys, history, kind, 'job-groups': jobGroups,
        'job-group': jobGroup, errors, schedules, workers, doctor };
const pollInterval = 2000;
const infoLifetime = 30_000;

const [main, content, outage, liveButton] = ['page', 'content', 'outage', 'live'].map((id) =>
    document.getElementById(id));

let info;
let infoExpires = 0;
let shownUrl = null; // the URL to which `content` belongs
let renderShown; // returns that content again
let latestUpdate = 0;
let pollTimer;
let isLive = true;

async function refreshInfo() {
    if (Date.now() < infoExpires) return;
    info = await api.get('info', {}, true);
    infoExpires = Date.now() + infoLifetime;
    setDatabaseTime(info.now);
    setDialogTable(info.table);
    const database = info.database.replace(/[?&]mode=rw$/, ''); // rowq adds this option itself
    patchChildren(document.getElementById('source'),
        h('span', info.read_only && badge('read-only', 'neutral'), h('strong', info.table),
            ` in ${database} · ${info.server} · ${info.claim} claims`));
}

function hasSelection() {
    const selection = getSelection();
    return !selection.isCollapsed && selection.containsNode(content, true);
}

function show(children) {
    const isFirst = shownUrl === null;
    const isOtherPage = shownUrl?.pathname !== location.pathname;
    const hasMoved = shownUrl?.href !== location.href;
    const focused = content.contains(document.activeElement) && document.activeElement;
    if (isOtherPage) content.replaceChildren();
    patchChildren(content, h('div', children));
    shownUrl = new URL(location.href);
    const heading = content.querySelector('h1')?.firstChild?.textContent;
    document.title = [heading, info?.table, 'rowq'].filter(Boolean).join(' · ');
    if (hasMoved && !isFirst) scrollTo(0, 0);
    if (hasMoved) centreGraph();
    if (focused && !focused.isConnected) {
        const select = focused.matches('select') && content.querySelector('select');
        (select || main).focus({ preventScroll: true });
    } else if (isOtherPage && !isFirst) {
        main.focus({ preventScroll: true });
    }
}

function showOutage(error, willRetry) {
    const hasData = shownUrl?.href === location.href && content.hasChildNodes();
    if (!hasData) {
        renderShown = () => [];
        show([]);
    }
    dispatchEvent(new Event('outage'));
    const title = {
        unreachable: 'The dashboard server does not answer',
        unavailable: 'The database is unavailable',
        unauthorized: 'Open the address that rowq ui has printed, with its token',
        unknown_table: 'There is no such table',
    }[error.code] ?? 'This page could not be loaded';
    patchChildren(outage, h('div', notice('bad', h('div',
        h(hasData ? 'strong' : 'h1', title),
        h('p.mono', error.message),
        h('p', hasData && 'The data below is out of date. ',
            isLive && willRetry && 'The dashboard keeps trying and recovers by itself.')))));
}

// Polls accept a result that the server shares among its clients. Other updates get a fresh one.
async function update({ isPoll = false } = {}) {
    const thisUpdate = ++latestUpdate;
    const page = pages[currentPage()];
    let status = 'live';
    let repeats = page.isLive !== false;
    clearTimeout(pollTimer);
    showProgress();
    main.classList.toggle('loading', !isPoll);
    if (!isPoll) {
        infoExpires = 0;
        page.reset?.();
    }
    try {
        await setUpTableSwitcher();
        if (page.needsInfo === false) refreshInfo().catch(() => {});
        else await refreshInfo();
        const context = {
            info,
            query: new URLSearchParams(location.search),
            get: (path, parameters) => api.get(path, parameters, !isPoll),
            isCurrent: () => thisUpdate === latestUpdate,
            stopPolling: () => { repeats = false; },
        };
        const data = await page.load(context);
        if (thisUpdate !== latestUpdate) return;
        if (isPoll && hasSelection()) {
            status = 'held';
        } else {
            renderShown = () => page.render(data, context);
            show(renderShown());
        }
        outage.replaceChildren();
    } catch (error) {
        if (thisUpdate !== latestUpdate) return;
        if (!(error instanceof api.ApiError)) console.error(error);
        status = 'offline';
        repeats = !['invalid_request', 'unknown_table'].includes(error.code);
        infoExpires = 0;
        showOutage(error, repeats);
    }
    main.classList.remove('loading');
    showProgress();
    showStatus(status);
    if (repeats) pollTimer = setTimeout(poll, pollInterval);
}

function poll() {
    if (isLive && !document.hidden) update({ isPoll: true });
    else pollTimer = setTimeout(poll, pollInterval);
}

const statuses = {
    live: ['Live', 'good', 'Stop the live updates'],
    held: ['Held', 'neutral', 'The page is not updated while text is selected'],
    offline: ['Offline', 'bad', 'Stop the live updates'],
    frozen: ['Frozen', 'neutral', 'Start the live updates'],
};

function showStatus(whileLive) {
    [liveButton.textContent, liveButton.dataset.tone, liveButton.title] =
        statuses[isLive ? whileLive : 'frozen'];
}

function openPage() {
    for (const link of document.querySelectorAll('.top-bar nav a')) {
        const [path] = link.getAttribute('href').split('?');
        link.setAttribute('aria-current', path === currentSection() && 'page');
    }
    if (shownUrl?.pathname !== location.pathname) pages[currentPage()].open?.();
    update();
}

liveButton.addEventListener('click', () => {
    isLive = !isLive;
    showStatus('live');
    if (isLive) update();
});
document.getElementById('open-job').addEventListener('submit', (event) => {
    event.preventDefault();
    navigate(api.url('job', { id: new FormData(event.target).get('id').trim() }));
    event.target.reset();
});
addEventListener('pagechange', openPage);
addEventListener('datachange', () => update());
addEventListener('viewchange', () => shownUrl?.href === location.href && show(renderShown()));
interceptLinks();
listenForShortcuts();
openPage();
