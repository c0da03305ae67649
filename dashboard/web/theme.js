// Chooses light or dark. Not a module, so that it runs before the first paint.
{
    const system = matchMedia('(prefers-color-scheme: dark)');
    const root = document.documentElement;
    const systemTheme = () => (system.matches ? 'dark' : 'light');

    // Browsers that block storage throw on any access to it.
    const withStorage = (use) => {
        try {
            return use(localStorage);
        } catch {
            return null;
        }
    };

    const apply = (theme) => {
        root.dataset.theme = theme;
        dispatchEvent(new Event('themechange'));
    };
    const restore = () => apply(withStorage((s) => s.getItem('rowq-theme')) ?? systemTheme());

    // Switching back to the system's theme forgets the choice.
    const toggle = () => {
        const theme = root.dataset.theme === 'dark' ? 'light' : 'dark';
        if (theme === systemTheme()) withStorage((s) => s.removeItem('rowq-theme'));
        else withStorage((s) => s.setItem('rowq-theme', theme));
        apply(theme);
    };

    restore();
    system.addEventListener('change', restore);
    addEventListener('DOMContentLoaded', () => {
        document.getElementById('theme').addEventListener('click', toggle);
    });
}
