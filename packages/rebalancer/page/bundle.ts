/**
 * Bundles a package's `page/` folder for the browser. As a program, `node bundle.ts FILE` writes the page of the
 * current package to FILE, as a module with two strings: such a module survives any bundler that users put the package
 * through. It also writes the licences of what the page contains to `dist`.
 */
import { readFile, writeFile } from "node:fs/promises"
import { fileURLToPath, pathToFileURL } from "node:url"

import { build, type Plugin } from "rolldown"

import type { BuiltPage } from "../src/servePage.ts"
import { makeNotices, noticesFile } from "./notices.ts"

/** The script that starts at `main.tsx` in the folder, and the style sheets that it imports. */
export const bundlePage = async (folder: URL, plugins: ReadonlyArray<Plugin> = []): Promise<BuiltPage> => {
  const sheets = new Map<string, string>()
  const { output } = await build({
    input: fileURLToPath(new URL("main.tsx", folder)),
    platform: "browser",
    // The other packages may not have been built.
    resolve: { conditionNames: ["@coterie/source", "browser", "import", "default"] },
    transform: { target: "es2023" },
    plugins: [
      ...plugins,
      {
        name: "collect style sheets",
        load: async (id) => {
          if (!id.endsWith(".css")) return null
          sheets.set(id, await readFile(id, "utf8"))
          return { code: "", moduleType: "js", moduleSideEffects: "no-treeshake" }
        }
      }
    ],
    write: false,
    output: { format: "esm", minify: true, charset: "ascii", postBanner: credits }
  })
  const [{ code, imports, moduleIds }] = output
  if (imports.length > 0)
    throw new Error(`the web UI imports ${imports.join(", ")}, which cannot be bundled for a browser`)
  return { script: code, style: moduleIds.flatMap((id) => sheets.get(id) ?? []).join("\n") }
}

const credits =
  "/*! May contain Preact and Preact Signals (c) the Preact authors, and uPlot (c) Leon Sorokin, all under the MIT license. */"

/** The source of the module that takes the place of a `builtPage.ts`. */
export const builtPageModule = async (folder: URL, plugins: ReadonlyArray<Plugin> = []): Promise<string> =>
  `export const builtPage = ${JSON.stringify(await bundlePage(folder, plugins))}\n`

const [, program, target] = process.argv
if (program === import.meta.filename && target !== undefined) {
  const notices = makeNotices()
  await writeFile(target, await builtPageModule(pathToFileURL("page/"), [notices.plugin]))
  await writeFile(`dist/${noticesFile}`, notices.text())
}
