/** Finds import circles. The linter misses those that pass through `import()`. */
import { posix } from "node:path"

/** The files that a module names by a relative path: in imports and exports, of types too, and in `import()`. */
export const importsOf = (path: string, text: string): ReadonlyArray<string> =>
  Array.from(text.matchAll(/\b(?:from|import)\s*\(?\s*"(\.\.?\/[^"]+)"/g), ([, target = ""]) =>
    posix.join(posix.dirname(path), target)
  )

/** Circles in a graph, given as each node's imports. Each is listed as `a -> b -> a`; every tangle yields at least one. */
export const importCircles = (imports: ReadonlyMap<string, ReadonlyArray<string>>): ReadonlyArray<string> => {
  const circles: Array<string> = []
  const visited = new Set<string>()
  const visit = (path: string, trail: ReadonlyArray<string>): void => {
    if (trail.includes(path)) circles.push([...trail.slice(trail.indexOf(path)), path].join(" -> "))
    if (visited.has(path)) return
    visited.add(path)
    for (const target of new Set(imports.get(path))) visit(target, [...trail, path])
  }
  for (const path of imports.keys()) visit(path, [])
  return circles
}
