/** Finds import circles. The linter misses those that pass through `import()`. */
import { posix } from "node:path"

/** The files that a module names by a relative path: in imports and exports, of types too, and in `import()`. */
const importsOf = (path: string, text: string): ReadonlyArray<string> =>
  Array.from(text.matchAll(/\b(?:from|import)\s*\(?\s*"(\.\.?\/[^"]+)"/g), ([, target = ""]) =>
    posix.join(posix.dirname(path), target)
  )

/** Circles among modules, given as texts by path. Each is listed as `a -> b -> a`; every tangle yields at least one. */
export const importCircles = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const circles: Array<string> = []
  const visited = new Set<string>()
  const visit = (path: string, trail: ReadonlyArray<string>): void => {
    if (trail.includes(path)) circles.push([...trail.slice(trail.indexOf(path)), path].join(" -> "))
    if (visited.has(path)) return
    visited.add(path)
    for (const target of new Set(importsOf(path, modules.get(path) ?? ""))) visit(target, [...trail, path])
  }
  for (const path of modules.keys()) visit(path, [])
  return circles
}
