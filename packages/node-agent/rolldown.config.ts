/**
 * The `coterie` program as one bundle, split where it imports on demand: a command loads only what it runs.
 *
 * The library beside it in dist/ comes from `tools/repository/src/emitLibrary.ts`.
 */
import { execFileSync } from "node:child_process"
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { basename, dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { constants, zstdCompressSync } from "node:zlib"

import { build, defineConfig, type InputOptions, type OutputOptions, type Plugin } from "rolldown"

import { builtPageModule } from "../rebalancer/page/bundle.ts"
import { makeNotices, notice, noticesFile } from "../rebalancer/page/notices.ts"

/** The files of a build and their names. */
export const output = {
  dir: "dist",
  format: "esm",
  entryFileNames: "[name].js",
  chunkFileNames: "program/[name]-[hash].js",
  // To parse a file takes over ten times its size in memory, which the process often cannot give back. Cores import only cores, so they can
  // have files of their own without a cycle.
  codeSplitting: { groups: [{ name: "core", test: /packages.[a-z]+.src.+\bcore\b/, entriesAware: true }] },
  // V8 keeps the source of a file, at two bytes a character if one of them is not ASCII.
  charset: "ascii",
  // Names are kept: a stack trace of an operator must be readable. Mangling them would save no time.
  minify: { compress: true, mangle: false }
} satisfies OutputOptions

/**
 * Takes Node's own modules as `require` gives them. An import reads all their members, also those that Node loads when
 * they are first read: `http.WebSocket` alone costs 100 ms and 13 MB.
 */
const builtins: Plugin = {
  name: "take Node's modules without their lazy members",
  resolveId(id, _importer, { kind }) {
    if (!id.startsWith("node:")) return null
    return kind === "import-statement" ? { id: `\0${id}`, moduleSideEffects: false } : { id, external: true }
  },
  load(id) {
    if (!id.startsWith("\0node:")) return null
    const name = id.slice(1)
    const builtin = process.getBuiltinModule(name) ?? {}
    const members = Object.keys(builtin).filter((member) => member !== "default")
    return [
      `const load = () => process.getBuiltinModule("${name}")`,
      "const read = (member) => load()[member]",
      "export default /* @__PURE__ */ load()",
      // A member that nobody imports is not read.
      ...members.flatMap((member) => [
        `const $${member} = /* @__PURE__ */ read("${member}")`,
        `export { $${member} as ${member} }`
      ])
    ].join("\n")
  }
}

const notices = makeNotices()

/** Puts the bundled web page in the place of the module that would bundle it. */
const builtPages: Plugin = {
  name: "bundle the web pages",
  load(id) {
    const [, packageFolder] = /^(.*)[/\\]src[/\\].*builtPage\.ts$/.exec(id) ?? []
    return packageFolder === undefined
      ? null
      : builtPageModule(pathToFileURL(join(packageFolder, "page/")), [notices.plugin])
  }
}

const sources = {
  platform: "node",
  transform: { target: "node26" },
  // Rolldown adds "import" or "require" for each import. Listed here, "import" would give the `require` of `pg` an ES module.
  resolve: { conditionNames: ["@coterie/source", "node", "default"] }
} satisfies InputOptions

/** The small files of PGlite that the SQL console runs. */
const pgliteFiles = ["index.js", "chunk-*.js", "initdb.wasm", "file_fdw.tar.gz", "../LICENSE"]

/** Its two large files have 16 MB, and under a third of that when compressed. */
const pgliteImages = ["pglite.wasm", "pglite.data"]

/** Higher levels save little, and add seconds to each build and to each run of the tests. */
const zstd = { params: { [constants.ZSTD_c_compressionLevel]: 9 } }

/** Puts the console's child process and PGlite beside the chunks, where `features/sql/engine/Engine.ts` looks for them. */
const sqlEngine: Plugin = {
  name: "add the SQL engine",
  async writeBundle({ dir = "dist" }) {
    await build({
      ...sources,
      input: join(import.meta.dirname, "src/features/sql/engine/engineProcess.ts"),
      plugins: [notices.plugin],
      output: { file: join(dir, "program/engineProcess.js"), format: "esm" }
    })
    const cwd = dirname(createRequire(import.meta.url).resolve("@electric-sql/pglite"))
    notices.include(cwd)
    for (const file of globSync(pgliteFiles, { cwd }))
      cpSync(join(cwd, file), join(dir, "program/pglite", basename(file)))
    for (const file of pgliteImages)
      writeFileSync(join(dir, "program/pglite", `${file}.zst`), zstdCompressSync(readFileSync(join(cwd, file)), zstd))
  }
}

/**
 * Puts the watchdog of `coterie lead` and the forwarder beside the chunks, where the modules that start them look for
 * them.
 */
const scripts: Plugin = {
  name: "add the watchdog and the forwarder",
  async writeBundle({ dir = "dist" }) {
    for (const script of ["lead/watchdog", "processHost/forwarder/forwarderProcess"])
      await build({
        ...sources,
        input: join(import.meta.dirname, `src/features/${script}.ts`),
        plugins: [builtins, notices.plugin],
        output: { file: join(dir, `program/${basename(script)}.js`), format: "esm" }
      })
  }
}

/** Has the program that was just built write the JSON Schema of its configuration. */
const configSchema: Plugin = {
  name: "write the JSON Schema of the configuration",
  writeBundle({ dir = "dist" }, bundle) {
    // The tests' bundles have other entries.
    if (!("bin.js" in bundle)) return
    const schema = execFileSync(process.execPath, [join(dir, "bin.js"), "config", "schema"])
    writeFileSync(join(dir, "coterie.schema.json"), schema)
  }
}

/** Comes after the plugins that bundle or copy third-party code. */
const licenses: Plugin = {
  name: "write the licences of what is bundled",
  writeBundle({ dir = "dist" }, bundle) {
    // The tests' bundles are not passed on.
    if (!("bin.js" in bundle)) return
    const ofPglite = readFileSync(join(import.meta.dirname, "pglite-notices.txt"), "utf8")
    writeFileSync(join(dir, noticesFile), `${notices.text()}\n${notice("Inside PGlite", ofPglite)}`)
  }
}

export default defineConfig({
  ...sources,
  // The planner's thread looks for its file beside the chunks.
  input: { bin: "src/bin.ts", "program/plannerWorker": "@coterie/rebalancer/internal/plannerWorker" },
  // Nothing else stays outside: the program runs wherever its files are copied to.
  plugins: [
    builtins,
    builtPages,
    sqlEngine,
    scripts,
    configSchema,
    notices.plugin,
    licenses,
    {
      name: "remove the chunks of earlier builds",
      renderStart: ({ dir = "dist" }) => rmSync(join(dir, "program"), { recursive: true, force: true })
    }
  ],
  output
})
