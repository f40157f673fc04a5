/**
 * The JavaScript of a library; tsc writes only its declarations. Node spends more on finding and linking a small module
 * than on running it, so sources that are always loaded together share a file. Each source is in exactly one file,
 * which gives every service one identity.
 */
import { globSync, rmSync, writeFileSync } from "node:fs"
import { basename, isAbsolute, join, relative } from "node:path"

import { build, type PreRenderedChunk } from "rolldown"

import { lightImports } from "./lightImports.ts"
import { entryPoints } from "./publicExports.ts"
import { read, root } from "./Sources.ts"

/**
 * Folders of cores that are loaded as a whole. Each of their files has a public path, and would otherwise get a chunk
 * of its own.
 */
const groups = [
  { name: "planner", test: /src.planner.core.(?!leaders)/ },
  { name: "shards", test: /src.shards.((host|coordinator).)?core.(?!shardOfKey)/ },
  { name: "swimWire", test: /src.swim.core.wire\b/ }
]

/** The planner's thread looks for its worker beside its own file. */
const chunkFileNames = ({ moduleIds }: PreRenderedChunk): string =>
  `${moduleIds.some((file) => file.endsWith("PlannerThread.ts")) ? "planner" : "chunks"}/[name]-[hash].js`

/**
 * At each import, Node copies the nearest `package.json` with all its `exports`. This short one saves `runShards` over
 * 10 MB.
 */
const nearestManifest = `${JSON.stringify({ type: "module", sideEffects: false })}\n`

/** The agent's scripts that run in processes of their own. The chunks that start them look for them beside themselves. */
const scripts = "src/features/**/{watchdog,forwarderProcess,engineProcess}.ts"

/** Replaces the JavaScript in `dir` by that of the library in `folder`, such as `packages/election`. */
export const emitLibrary = async (folder: string, dir: string): Promise<void> => {
  const cwd = join(root, folder)
  const entries = [
    ...Array.from(entryPoints(folder).values(), (file) => relative(folder, file)),
    // The build of the page replaces this module, so it needs a file of its own.
    ...globSync("src/**/builtPage.ts", { cwd })
  ]
  const { files } = JSON.parse(read(`${folder}/package.json`)) as { files: ReadonlyArray<string> }
  for (const file of globSync("**/*.{js,js.map}", { cwd: dir })) rmSync(join(dir, file))
  await build({
    cwd,
    input: Object.fromEntries([
      ...entries.map((file) => [file.slice("src/".length, -".ts".length), join(cwd, file)] as const),
      ...globSync(scripts, { cwd }).map((file) => [`chunks/${basename(file, ".ts")}`, join(cwd, file)] as const)
    ]),
    tsconfig: join(cwd, "tsconfig.src.json"),
    platform: "node",
    // Syntax that this Node lacks would import a helper that users do not have. A test finds that.
    transform: { target: "node26" },
    external: (id) => !id.startsWith(".") && !isAbsolute(id),
    // An import of nothing but types then loads no module. Only a polyfill is imported for its effect.
    treeshake: { moduleSideEffects: (id) => id === "reflect-metadata" },
    plugins: [lightImports],
    output: {
      dir,
      chunkFileNames,
      codeSplitting: { groups },
      minifyInternalExports: false,
      // Editors read the comments from the declarations.
      comments: { jsdoc: false },
      sourcemap: files.includes("dist/**/*.js.map"),
      sourcemapExcludeSources: true
    }
  })
  writeFileSync(join(dir, "package.json"), nearestManifest)
}
