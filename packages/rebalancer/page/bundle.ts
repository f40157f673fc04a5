/**
 * Bundles a package's `page/` folder for the browser. As a program, `node bundle.ts FILE` writes the page of the current package to FILE, as a
 * module with two strings: such a module survives any bundler that users put the package through.
 */
import { readFile, writeFile } from "node:fs/promises"
import { fileURLToPath, pathToFileURL } from "node:url"

import { build } from "rolldown"

import type { BuiltPage } from "../src/servePage.ts"

/** The script that starts at `main.tsx` in the folder, and the style sheets that it imports. */
export const bundlePage = async (folder: URL): Promise<BuiltPage> => {
  const sheets = new Map<string, string>()
  const { output } = await build({
    input: fileURLToPath(new URL("main.tsx", folder)),
    platform: "browser",
    // The other packages may not have been built.
    resolve: { conditionNames: ["@coterie/source", "browser", "import", "default"] },
    transform: { target: "es2023" },
    plugins: [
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
    throw new Error(`the page imports ${imports.join(", ")}, which cannot be bundled for a browser`)
  return { script: code, style: moduleIds.flatMap((id) => sheets.get(id) ?? []).join("\n") }
}

const credits =
  "/*! May contain Preact and Preact Signals (c) the Preact authors, and uPlot (c) Leon Sorokin, all under the MIT license. */"

/** The source of the module that takes the place of a `builtPage.ts`. */
export const builtPageModule = async (folder: URL): Promise<string> =>
  `export const builtPage = ${JSON.stringify(await bundlePage(folder))}\n`

const [, program, target] = process.argv
if (program === import.meta.filename && target !== undefined)
  await writeFile(target, await builtPageModule(pathToFileURL("page/")))
