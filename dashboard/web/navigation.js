// Keeps the whole state of a page in its URL, so that every view can be linked to.

const pageNames = ['', 'jobs', 'job', 'keys', 'history', 'kind', 'job-groups', 'job-group', 'errors',
    'schedules',
    'workers', 'doctor'];
const folderOf = (path) => path.slice(0, path.lastIndexOf('/') + 1);
const nameOf = (path) => path.slice(path.lastIndexOf('/') + 1);

export const currentPage = () => nameOf(location.pathname);

const sections = { '': './', job: 'jobs', 'job-group': 'job-groups', kind: 'history' };

/** Returns the path of the link in the top bar to which the current page belongs. */
export const currentSection = () => sections[currentPage()] ?? currentPage();

export function navigate(href) {
    const isSame = new URL(href, location.href).href === location.href;
    history[isSame ? 'replaceState' : 'pushState'](null, '', href);
    dispatchEvent(new Event('pagechange'));
}

/** Asks for the current page's data again. */
export const reload = () => dispatchEvent(new Event('datachange'));

/** Renders the current page again from the data that it has. */
export const redraw = () => dispatchEvent(new Event('viewchange'));

/** Makes links to other pages, and the back button, work without loading a document. */
export function interceptLinks() {
    addEventListener('popstate', () => dispatchEvent(new Event('pagechange')));
    addEventListener('click', (event) => {
        const link = event.target.closest?.('a[href]');
        if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
        const isPage =
            link.origin === location.origin &&
            folderOf(link.pathname) === folderOf(location.pathname) &&
            pageNames.includes(nameOf(link.pathname));
        if (!isPage) return;
        event.preventDefault();
        if (link.hash) document.querySelector(link.hash).focus();
        else navigate(link.getAttribute('href'));
    });
}
