/** The process of one seed, inside its namespaces. Its argument is a `SeedJob` as JSON. It writes `history.json` into the job's folder. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { Timeline } from "../valkey/chaos/Timeline.ts"
import { planSeed } from "./core/planSeed.ts"
import { Coterie } from "./Coterie.ts"
import type { Servers } from "./Engine.ts"
import { engines } from "./engines/engines.ts"
import { runSeed } from "./runSeed.ts"
import type { SeedJob } from "./runSeeds.ts"
import { Server } from "./Server.ts"

const job = JSON.parse(process.argv[2] ?? "") as SeedJob
const { folder, seed, trusted, untrusted } = job
const engine = engines[job.engine]
const plan = planSeed(seed, engine)
const { hosts, zones } = plan.layout

const servers = Array.from(
  hosts,
  (host, index): Server =>
    new Server({
      index,
      host: `127.0.1.${host}`,
      zone: zones.charAt(index),
      folder,
      tls: plan.faults.some(({ needsTls }) => needsTls === true) ? trusted : undefined,
      command: (server, setup) => [job.server, ...engine.serverArguments(server, setup, servers)]
    })
) as unknown as Servers

// Agents are what costs most, so only some seeds have one beside each server.
const needsZones =
  plan.faults.some((fault) => fault.needsZones === true) ||
  (plan.firstStop === "zone" && servers.length === 3)
const withAgent = needsZones && !engine.hasZones ? servers : [servers[0]]

const timeline = new Timeline(join(folder, "timeline.log"))
timeline.note(`${job.server}, hosts ${hosts}, zones ${zones}, agents: ${withAgent.length}`)
const coterie = new Coterie(job.coterie, engine, servers, folder)
try {
  const history = await runSeed({ engine, plan, servers, coterie, withAgent, untrusted, timeline })
  writeFileSync(join(folder, "history.json"), JSON.stringify(history))
} catch (error) {
  console.error(String(error))
}
// The kernel ends every other process of the namespace with this one.
process.exit()
