/**
 * Rewrites the imports that would make a program load much that it never uses. Node evaluates every module of a barrel,
 * and an import of one of its own modules reads every member, also those that it would load on demand.
 */
import { readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { fileURLToPath } from "node:url"

import type { Plugin } from "rolldown"
import { type ESTree, parseSync } from "rolldown/utils"

import { entryPoints } from "./publicExports.ts"
import { root } from "./Sources.ts"

/**
 * A name that a barrel passes on: the module to import instead, and the name there. Without a name, it is the whole
 * module.
 */
interface Origin {
  readonly module: string
  readonly name: string | undefined
}

/** `effect`, its groups such as `effect/http`, and our packages. */
const barrel = /^(effect(\/[a-z-]+)?|@coterie\/[a-z-]+)$/

/** To read `WebSocket` of `node:http` loads Node's copy of undici, and to read `stdin` of `node:process` opens it. */
const withLazyMembers = new Set(["node:http", "node:process"])

const statementsOf = (file: string, source = readFileSync(file, "utf8")) => parseSync(file, source).program.body

const nameOf = (node: ESTree.ModuleExportName): string => (node.type === "Literal" ? node.value : node.name)

/** The path under which a file can be imported. Not all of our files have one. */
type PathOf = (file: string) => string | undefined

/** The file of a barrel, and the public paths of the files that it names. */
const locate = (specifier: string): { index: string; pathOf: PathOf } => {
  if (specifier.startsWith("effect"))
    return {
      index: fileURLToPath(import.meta.resolve(specifier)),
      pathOf: (file) => `${specifier}/${basename(file, ".js")}`
    }
  const folder = `packages/${basename(specifier)}`
  const paths = [...entryPoints(folder)]
  return {
    index: join(root, folder, "src/index.ts"),
    pathOf: (file) => paths.find(([, source]) => join(root, source) === file)?.[0]
  }
}

const readBarrel = (specifier: string): ReadonlyMap<string, Origin> => {
  const { index, pathOf } = locate(specifier)
  const origins = new Map<string, Origin>()
  for (const statement of statementsOf(index)) {
    if (statement.type !== "ExportAllDeclaration" && statement.type !== "ExportNamedDeclaration") continue
    if (statement.source === null) continue
    const file = join(dirname(index), statement.source.value)
    const add = (exported: ESTree.ModuleExportName, name?: string) => {
      const module = pathOf(file)
      if (module !== undefined) origins.set(nameOf(exported), { module, name })
    }
    if (statement.type === "ExportNamedDeclaration")
      for (const { exported, local } of statement.specifiers) add(exported, nameOf(local))
    else if (statement.exported !== null) add(statement.exported)
  }
  return origins
}

const barrels = new Map<string, ReadonlyMap<string, Origin>>()

const originOf = (specifier: string, name: string): Origin => {
  const origins = barrels.get(specifier) ?? readBarrel(specifier)
  barrels.set(specifier, origins)
  return origins.get(name) ?? { module: specifier, name }
}

/** A statement that binds the same value as this part of an import from `module`. */
const bind = (part: ESTree.ImportDeclarationSpecifier, module: string): string => {
  const local = part.local.name
  const member = part.type === "ImportSpecifier" ? nameOf(part.imported) : undefined
  if (withLazyMembers.has(module))
    return `const ${local} = globalThis.process.getBuiltinModule("${module}")${member === undefined ? "" : `.${member}`};`
  const origin = member === undefined ? { module, name: undefined } : originOf(module, member)
  return origin.name === undefined
    ? `import * as ${local} from "${origin.module}";`
    : `import { ${origin.name} as ${local} } from "${origin.module}";`
}

/** The source with its imports rewritten. Every other line stays where it is, so source maps need no change. */
const lightenImports = (file: string, source: string): string =>
  statementsOf(file, source).reduceRight((text, statement) => {
    if (statement.type !== "ImportDeclaration" || statement.importKind === "type") return text
    const {
      end,
      source: { value: module },
      specifiers,
      start
    } = statement
    if (!barrel.test(module) && !withLazyMembers.has(module)) return text
    const values = specifiers.filter((part) => part.type !== "ImportSpecifier" || part.importKind !== "type")
    const lineBreaks = text.slice(start, end).replace(/[^\n]/g, "")
    return text.slice(0, start) + values.map((part) => bind(part, module)).join(" ") + lineBreaks + text.slice(end)
  }, source)

/** Applies `lightenImports` to every source of a build. */
export const lightImports: Plugin = {
  name: "import single modules",
  transform: {
    filter: { id: /\.ts$/ },
    handler: (source, file) => ({ code: lightenImports(file, source), map: null })
  }
}
