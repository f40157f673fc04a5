/** What the manual prints for PostgreSQL. The trial runs exactly this, so a recipe that does not survive a crash fails it. */
import { readFileSync } from "node:fs"

const printed = (page: string, pattern: RegExp): string => {
  const [, found] =
    pattern.exec(readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), "utf8")) ?? []
  if (found === undefined) throw new Error(`docs/${page} has nothing that matches ${String(pattern)}`)
  return found
}

export const readRecipes = () => ({
  pgBouncer: printed("reference/stores.md", /^```ini\n([^]*?)^```/m),
  guard: printed("reference/stores.md", /^(pool\.on\([^]*?^const guarded = [^]*?^\})$/m),
  fence: printed("developers/shards.md", /^(pool\.on\([^]*?^const fenced = [^]*?^\})$/m),
  owners: printed("developers/shards.md", /(CREATE TABLE owners\(.*\))/),
  update: printed("developers/leader.md", /^(UPDATE reports .*)$/m)
})
