# Prepares a header for Doxygen, and keeps its line numbers.

# Doxygen ignores the global names of a file that is not documented.
1s|^|/** @file */ |

# The export macro says nothing to a reader.
s/ROWQ_API //

# Turns docs/<path>.md into a link to that page of the site.
s|\]\((docs/[a-z/-]+)\.md|](../\1.html|g
s|(docs/[a-z/-]+)\.md|<a href="../\1.html">&</a>|g

# Doxygen links to a list of nested classes that it omits if they are all private.
/^private:/,/^};/ { /^    struct \w* \{$/,/^    };/ s/.*// }
