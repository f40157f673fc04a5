/**
 * Everything that users can import from a package, read from its `package.json`, its `old-paths.json` and the text of
 * its sources.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"

import { read, root } from "./Sources.ts"

/** The `exports` of a `package.json`. TypeScript finds a module's declarations beside its `default`. */
export type ExportMap = Readonly<
  Record<string, string | { readonly "@coterie/source": string; readonly default: string }>
>

/** The entries of an export map that name one path. Its patterns serve the old paths, and the tools of this repository. */
export const namedExports = (exports: ExportMap): ReadonlyArray<readonly [string, ExportMap[string]]> =>
  Object.entries(exports).filter(([subpath]) => !subpath.includes("*"))

/** What an old import path leads to. */
export interface OldPath {
  /** The file, below the package's directory. */
  readonly source: string
  /** The path exports these names, whatever else the file exports by now. */
  readonly names: ReadonlyArray<string>
}

/**
 * The paths that programs written for earlier releases import, such as `core/swim/mix`. The manifest names those that
 * another package needs too.
 */
export const oldPaths = (folder: string): ReadonlyArray<readonly [string, OldPath]> => {
  const table = `${folder}/old-paths.json`
  return existsSync(join(root, table)) ? Object.entries(JSON.parse(read(table)) as Record<string, OldPath>) : []
}

/**
 * The source file behind each path that users can import from the package in this folder. The manifest's paths come
 * last.
 */
export const entryPoints = (folder: string): ReadonlyMap<string, string> => {
  const { exports, name } = JSON.parse(read(`${folder}/package.json`)) as { name: string; exports: ExportMap }
  return new Map([
    ...oldPaths(folder).map(([path, { source }]) => [`${name}/${path}`, `${folder}/${source}`] as const),
    ...namedExports(exports).flatMap(([subpath, target]) =>
      typeof target === "string"
        ? []
        : [[name + subpath.slice(1), folder + target["@coterie/source"].slice(1)] as const]
    )
  ])
}

/** The names that users can import from each path of the package in this folder. */
export const namesByPath = (folder: string): ReadonlyMap<string, ReadonlyArray<string>> => {
  const { exports, name } = JSON.parse(read(`${folder}/package.json`)) as { name: string; exports: ExportMap }
  const old = new Map(
    oldPaths(folder)
      .filter(([path]) => !(`./${path}` in exports))
      .map(([path, { names }]) => [`${name}/${path}`, names])
  )
  return new Map(Array.from(entryPoints(folder), ([path, file]) => [path, old.get(path) ?? exportedNames(read(file))]))
}

/** One sorted line `PATH NAME` for each export of the package in this folder, and `PATH` for a path without exports. */
export const publicExports = (folder: string): ReadonlyArray<string> =>
  [...namesByPath(folder)]
    .flatMap(([path, names]) => (names.length === 0 ? [path] : names.map((name) => `${path} ${name}`)))
    .toSorted()

/** The declarations that lie beside a built module. */
export const declarationsOf = (module: string): string => module.replace(/\.js$/, ".d.ts")

const declaration =
  /^export (?:declare )?(?:abstract )?(?:async )?(?:const|let|function\*?|class|interface|type|namespace) (\w+)/
const list = /^export (?:type )?\{([^}]*)\}/

/**
 * The names that a source exports, types included. Throws for a form of export that it cannot read, so that none is
 * missed.
 */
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
