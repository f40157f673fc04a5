/** Everything that can be imported from a package, read from its `package.json` and the text of its sources. */
import { read } from "./Sources.ts"

/** The `exports` of a `package.json`. TypeScript finds a module's declarations beside its `default`. */
export type ExportMap = Readonly<
  Record<string, string | { readonly "@coterie/source": string; readonly default: string }>
>

/** The entries of an export map that name one path. Its one pattern serves the tools of this repository. */
export const namedExports = (exports: ExportMap): ReadonlyArray<readonly [string, ExportMap[string]]> =>
  Object.entries(exports).filter(([subpath]) => !subpath.includes("*"))

/** Whether only our own packages may import this path. */
export const isInternal = (path: string): boolean => path.includes("/internal/")

/** The source file behind each path of the package in this folder. */
export const entryPoints = (folder: string): ReadonlyMap<string, string> => {
  const { exports, name } = JSON.parse(read(`${folder}/package.json`)) as { name: string; exports: ExportMap }
  return new Map(
    namedExports(exports).flatMap(([subpath, target]) =>
      typeof target === "string"
        ? []
        : [[name + subpath.slice(1), folder + target["@coterie/source"].slice(1)] as const]
    )
  )
}

/** One sorted line `PATH NAME` for each name that users can import from the package in this folder. */
export const publicExports = (folder: string): ReadonlyArray<string> =>
  [...entryPoints(folder)]
    .filter(([path]) => !isInternal(path))
    .flatMap(([path, file]) => exportedNames(read(file)).map((name) => `${path} ${name}`))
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
