/**
 * The process of one seed, inside its namespaces. Its argument is a `SeedJob` as JSON. It writes `history.json` into
 * the job's folder.
 */
import { join } from "node:path"

import { recordHistory } from "../harness/recordHistory.ts"
import { Timeline } from "../harness/Timeline.ts"
import { brokenDemands, type Outcome } from "./core/brokenDemands.ts"
import { Coterie } from "./Coterie.ts"
import { engines } from "./engines/engines.ts"
import { Operator } from "./Operator.ts"
import type { History } from "./runSeeds.ts"
import { type SeedJob, Site } from "./Site.ts"

/** Ends at the first broken demand, and after a failure that leaves the cluster in need of repair. */
const runSeed = async (site: Site): Promise<History> => {
  const { folder, plan } = site.job
  const timeline = new Timeline(join(folder, "timeline.log"))
  timeline.note(`${site.server} with ${plan.settings.join(", ") || "stock settings"}`)
  const deployment = await engines[plan.engine](site)
  const coterie = new Coterie(site, deployment, timeline)
  const operator = new Operator(plan, deployment, coterie, timeline)
  await coterie.startAgents()
  const outcomes: Array<Outcome> = []
  const history = (leftBehind?: string) => ({ outcomes, writes: operator.writes, leftBehind })
  for (const step of plan.steps) {
    const unsettled = await operator.settle()
    if (unsettled !== undefined && outcomes.at(-1)?.incomplete !== undefined) return history(unsettled)
    if (unsettled !== undefined) throw new Error(`the cluster is not whole before "${step}": ${unsettled}`)
    timeline.note(`-- ${step}`)
    for await (const outcome of operator.take(step)) {
      outcomes.push(outcome)
      if (brokenDemands(outcome, plan.settings).length > 0) return history()
      if (outcome.unserved !== undefined) return history(outcome.unserved)
    }
  }
  return history()
}

const job = JSON.parse(process.argv[2] ?? "") as SeedJob
await recordHistory(job.folder, () => runSeed(new Site(job)))
