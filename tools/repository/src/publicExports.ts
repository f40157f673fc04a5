/** Everything that users can import from a package, read from its `package.json` and the text of its sources. */
import { read } from "./Sources.ts"

/** The `exports` of a `package.json`. A null target hides a path from a pattern. */
type ExportMap = Readonly<Record<string, string | null | { readonly "@coterie/source"?: string }>>

/** One sorted line `PATH NAME` for each export of the package in this folder, and `PATH` for a path without exports. */
export const publicExports = (folder: string, files: ReadonlyArray<string>): ReadonlyArray<string> => {
  const { exports, name } = JSON.parse(read(`${folder}/package.json`)) as { name: string; exports: ExportMap }
  const own = files.flatMap((path) =>
    path.startsWith(`${folder}/`) ? [`.${path.slice(folder.length)}`] : []
  )
  return [...entryPoints(exports, own)]
    .flatMap(([subpath, file]) => {
      const path = `${name}${subpath.slice(1)}`
      const names = exportedNames(read(`${folder}/${file}`))
      return names.length === 0 ? [path] : names.map((exported) => `${path} ${exported}`)
    })
    .toSorted()
}

/** The source file behind each subpath. As in Node, an exact key wins over a pattern. */
export const entryPoints = (
  exports: ExportMap,
  files: ReadonlyArray<string>
): ReadonlyMap<string, string> => {
  const entries = new Map<string, string>()
  for (const [key, target] of Object.entries(exports)) {
    const source = typeof target === "string" ? undefined : target?.["@coterie/source"]
    if (source === undefined) continue
    const [prefix = "", suffix] = source.split("*")
    if (suffix === undefined) entries.set(key, source)
    else
      for (const file of files.filter((path) => path.startsWith(prefix) && path.endsWith(suffix))) {
        const subpath = key.replace("*", file.slice(prefix.length, -suffix.length))
        if (!(subpath in exports)) entries.set(subpath, file)
      }
  }
  return entries
}

const declaration =
  /^export (?:declare )?(?:abstract )?(?:async )?(?:const|let|function\*?|class|interface|type|namespace) (\w+)/
const list = /^export (?:type )?\{([^}]*)\}/

/** The names that a source exports, types included. Throws for a form of export that it cannot read, so that none is missed. */
export const exportedNames = (source: string): ReadonlyArray<string> => {
  const names = [...source.matchAll(/^export /gm)].flatMap(({ index }) => {
    const rest = source.slice(index)
    const declared = declaration.exec(rest)?.[1]
    if (declared !== undefined) return [declared]
    const listed = list.exec(rest)?.[1]
    if (listed === undefined) throw new Error(`cannot read the names of: ${rest.split("\n", 1).join("")}`)
    return listed.replace(/\/\*[^]*?\*\/|\/\/.*/g, "").match(/\w+(?=\s*(?:,|$))/g) ?? []
  })
  return [...new Set(names)]
}
