# SPDX-License-Identifier: Apache-2.0
# Joins ROOT/main.js and the ES modules that it imports into one, so that a browser needs one request.
# Each module keeps its own scope. It may have named, `* as` and bare imports of relative paths, and `export` before one
# function, const or class, each at the start of a line. Other forms fail the build.

function fail(file, why) {
    print root "/" file ": " why >"/dev/stderr"
    exit 1
}

function variable(file) {
    gsub(/\//, "$", file)
    gsub(/[^A-Za-z0-9$]/, "_", file)
    return "$" file
}

function resolve(file, path) {
    sub(/[^\/]*$/, "", file)
    sub(/^\.\//, "", path)
    while (sub(/^\.\.\//, "", path))
        sub(/[^\/]*\/$/, "", file)
    return file path
}

# Writes the imported module, and returns the declaration that replaces the statement.
function import_from(file, statement,    target) {
    if (!match(statement, /["']\.[^"']*["']/))
        fail(file, "only relative paths can be imported: " statement)
    target = resolve(file, substr(statement, RSTART + 1, RLENGTH - 2))
    statement = substr(statement, 8, RSTART - 8)
    write_module(target)
    if (!sub(/ from $/, "", statement))
        return ""
    if (!sub(/^\* as /, "", statement) && statement !~ /^[{]/)
        fail(file, "default imports are not supported")
    gsub(/ as /, ": ", statement)
    return "const " statement " = " variable(target) ";"
}

function write_module(file,    path, line, more, status, body, names, name) {
    if (state[file] == "open")
        fail(file, "imports itself through a cycle")
    if (state[file] == "written")
        return
    state[file] = "open"
    path = root "/" file
    while ((status = (getline line <path)) > 0) {
        if (line ~ /^import /) {
            while (line !~ /["']/ && (getline more <path) > 0)
                line = line " " more
            line = import_from(file, line)
        } else if (sub(/^export /, "", line)) {
            name = line
            if (!sub(/^(async function|function|const|class)\*? /, "", name) || !match(name, /^[A-Za-z0-9_$]+/))
                fail(file, "only a function, const or class can be exported: " line)
            names = names substr(name, 1, RLENGTH) ", "
        }
        body = body line "\n"
    }
    if (status < 0)
        fail(file, "cannot be read")
    close(path)
    state[file] = "written"
    print "// " file "\nconst " variable(file) " = (() => {\n" body "return { " names "};\n})();"
}

BEGIN { write_module("main.js") }
