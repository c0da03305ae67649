"""Each module is one section of the page, and has:

    QUESTION              its heading
    cases(root, seconds)  what to measure of the checkout `root`, in runs of at least `seconds`
    text(samples)         its Markdown
    plots(samples)        optional: its SVG files, by name
"""

from . import features, fleet, growth, peak, poolers, strategies, tenants, workflows

SECTIONS = {
    module.__name__.rpartition(".")[2]: module
    for module in (fleet, peak, strategies, poolers, features, tenants, workflows, growth)
}
