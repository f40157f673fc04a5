/**
 * The `coterie` program as one bundle, split where it imports on demand: a command loads only what it runs.
 *
 * The library beside it in dist/ comes from tsc; this replaces tsc's dist/bin.js.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"

import { defineConfig, type OutputOptions, type Plugin } from "rolldown"

/** The files of a build and their names. */
export const output = {
  dir: "dist",
  format: "esm",
  entryFileNames: "[name].js",
  chunkFileNames: "program/[name]-[hash].js",
  // To parse a file takes over ten times its size in memory, which the process often cannot give back. Cores import only cores, so they can
  // have files of their own without a cycle.
  codeSplitting: { groups: [{ name: "core", test: /packages.[a-z]+.src.core/, entriesAware: true }] },
  // V8 keeps the source of a file, at two bytes a character if one of them is not ASCII.
  charset: "ascii",
  // Names are kept: a stack trace of an operator must be readable. Mangling them would save no time.
  minify: { compress: true, mangle: false }
} satisfies OutputOptions

/**
 * Takes Node's own modules as `require` gives them. An import reads all their members, also those that Node loads when they are first read:
 * `http.WebSocket` alone costs 100 ms and 13 MB.
 */
const builtins: Plugin = {
  name: "take Node's modules without their lazy members",
  resolveId(id, importer, { kind }) {
    if (!id.startsWith("node:")) return null
    // The first file must be readable for a Node that has no `getBuiltinModule`.
    const asItIs = kind !== "import-statement" || importer?.endsWith("/src/bin.ts") === true
    return asItIs ? { id, external: true } : { id: `\0${id}`, moduleSideEffects: false }
  },
  load(id) {
    if (!id.startsWith("\0node:")) return null
    const name = id.slice(1)
    const members = Object.keys(process.getBuiltinModule(name) ?? {}).filter((member) => member !== "default")
    return [
      `const builtin = process.getBuiltinModule("${name}")`,
      "const read = (member) => builtin[member]",
      "export default builtin",
      // A member that nobody imports is not read.
      ...members.flatMap((member) => [
        `const $${member} = /* @__PURE__ */ read("${member}")`,
        `export { $${member} as ${member} }`
      ])
    ].join("\n")
  }
}

export default defineConfig({
  input: "src/bin.ts",
  platform: "node",
  resolve: { conditionNames: ["@coterie/source", "node", "import", "default"] },
  // Nothing else stays outside: the program runs wherever its files are copied to.
  plugins: [
    builtins,
    {
      name: "remove the chunks of earlier builds",
      renderStart: ({ dir = "dist" }) => rmSync(join(dir, "program"), { recursive: true, force: true })
    }
  ],
  output
})
