/** The parts of Effect that the packages use, and that Effect's own `@stability` tags do not call stable. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

const effect = new URL(".", import.meta.resolve("effect/package.json"))

export const effectVersion: string = JSON.parse(readFileSync(new URL("package.json", effect), "utf8")).version

const stabilityIn = (comment: string) => /@stability (\w+)/.exec(comment)?.[1]

/** The stability of a module such as `effect/http/HttpClient`, and of each of its exports. */
const readTags = (module: string) => {
  const text = readFileSync(new URL(`src/${module.slice("effect/".length)}.ts`, effect), "utf8")
  const tagged = text.matchAll(/@stability (\w+)\n(?: \*(?: .*)?\n)* \*\/\n(?:\/\/.*\n)*export (?:declare )?\w+ (\w+)/g)
  const own = stabilityIn(text)
  if (own === undefined) throw new Error(`${module} has no @stability tag`)
  return { own, members: new Map(Array.from(tagged, ([, stability, name]) => [name, stability])) }
}

const tags = new Map<string, ReturnType<typeof readTags>>()

/** The modules that a source imports, each with the members that it names. */
const usesIn = (source: string) =>
  Array.from(source.matchAll(/^import (?:type )?(\{[^}]*\}|\* as \w+) from "(effect(?:\/[^"]+)?)"/gm)).flatMap(
    ([, clause, path]) => {
      const names = Array.from(clause.matchAll(/(\w+|\*)(?: as (\w+))?\s*(?:[,}]|$)/g), ([, name, local = name]) => ({
        name,
        members: Array.from(source.matchAll(new RegExp(`(?<![\\w.\`])${local}\\.(\\w+)`, "g")), ([, member]) => member)
      }))
      return /\/[A-Z]/.test(path)
        ? { module: path, members: names.flatMap(({ members, name }) => (name === "*" ? members : name)) }
        : names.flatMap(({ members, name }) => (/^[A-Z]/.test(name) ? { module: `${path}/${name}`, members } : []))
    }
  )

/** A whole module, or one export of a stable module. */
export interface UnstableUse {
  /** Such as `http/HttpClient` or `Metric.remove`. */
  readonly name: string
  readonly stability: string
}

/** What a source uses of Effect that is not stable. */
export const unstableUsesIn = (source: string): ReadonlyArray<UnstableUse> =>
  usesIn(source).flatMap(({ members, module }) => {
    const found = tags.get(module) ?? readTags(module)
    tags.set(module, found)
    const name = module.slice("effect/".length)
    if (found.own !== "stable") return { name, stability: found.own }
    return members
      .map((member) => ({ name: `${name}.${member}`, stability: found.members.get(member) ?? "stable" }))
      .filter(({ stability }) => stability !== "stable")
  })

/** The same for all sources of a package. Its web UI is left out, because that is shipped as a bundle. */
export const unstableUsesOf = (folder: string): ReadonlyArray<UnstableUse> => {
  const sources = fileURLToPath(new URL(`../../../${folder}/src`, import.meta.url))
  return readdirSync(sources, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts"))
    .flatMap((path) => unstableUsesIn(readFileSync(join(sources, path), "utf8")))
}
