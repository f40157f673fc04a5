/**
 * What the manual prints for PostgreSQL. The trial runs exactly this, so a recipe that does not survive a crash fails
 * it.
 */
import { readFileSync } from "node:fs"

const printed = (page: string, pattern: RegExp): string => {
  const [, found] = pattern.exec(readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), "utf8")) ?? []
  if (found === undefined) throw new Error(`docs/${page} has nothing that matches ${String(pattern)}`)
  return found
}

/** Both the guard and the fence call the wrapper `transaction`, which the manual prints once. */
const withTransaction = (recipe: string): string =>
  `${printed("reference/stores.md", /^(pool\.on\([^]*?^const transaction = [^]*?^\})$/m)}\n${recipe}`

export const readRecipes = () => ({
  pgBouncer: printed("reference/stores.md", /^```ini\n([^]*?)^```/m),
  guard: withTransaction(printed("reference/stores.md", /^(const guarded = [^]*?^\})$/m)),
  fence: withTransaction(printed("developers/shards.md", /^(const fenced = [^]*?^\})$/m)),
  owners: printed("developers/shards.md", /(CREATE TABLE owners\(.*\))/),
  update: printed("developers/leader.md", /^(UPDATE reports .*)$/m)
})
