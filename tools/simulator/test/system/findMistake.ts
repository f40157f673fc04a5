import { mistakeNames, mistakes } from "../../src/system/mistakes.ts"
import { runSystem } from "../../src/system/run.ts"
import { replay } from "../../src/system/search.ts"
import { seedsFrom } from "../seedCount.ts"

/** A run of these workloads takes about a second, so the gate finds their mistakes. */
const isCheap = (name) => ["lead", "operatedLead"].includes(mistakes[name].found.workload)

export const cheapMistakes = mistakeNames.filter(isCheap)
export const costlyMistakes = mistakeNames.filter((name) => !isCheap(name))

/**
 * Undefined if some run fails with the mistake and passes without it. A change of timing changes what a seed does, so
 * the search goes on from the seed that last found the mistake.
 */
export const whyNotFound = async (mistake) => {
  const { rule, ...run } = mistakes[mistake].found
  for (const seed of seedsFrom(run.seed, isCheap(mistake) ? 50 : 20)) {
    const { violations } = await runSystem({ ...run, seed, mistake })
    if (violations.some((violation) => violation.rule === rule)) {
      const without = { ...run, seed, ...(await runSystem({ ...run, seed })) }
      return without.violations.length === 0 ? undefined : replay({ failure: without })
    }
  }
  return `no run breaks ${rule}; find a seed with: npm run sim -- system --mistake ${mistake} --runs 200`
}
