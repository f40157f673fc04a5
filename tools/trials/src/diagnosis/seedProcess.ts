/**
 * The process of one seed, inside its namespaces. Its argument is a `SeedJob` as JSON. It writes `history.json` into
 * the job's folder.
 */
import { join } from "node:path"

import { recordHistory } from "../harness/recordHistory.ts"
import { Timeline } from "../harness/Timeline.ts"
import { planSeed } from "./core/planSeed.ts"
import { Coterie } from "./Coterie.ts"
import type { Servers } from "./Engine.ts"
import { engines } from "./engines/engines.ts"
import { recordScene } from "./record/recordScene.ts"
import { scenesOf } from "./record/scenes.ts"
import { runSeed } from "./runSeed.ts"
import type { SeedJob } from "./runSeeds.ts"
import { Server } from "./Server.ts"

const job = JSON.parse(process.argv[2] ?? "") as SeedJob
const { folder, seed, trusted, untrusted } = job
const engine = engines[job.engine]
const plan = planSeed(seed, engine)
const scene = scenesOf(engine).find(({ name }) => name === job.scene?.name)
const { hosts, zones } = scene === undefined ? plan.layout : (scene.layout ?? engine.layouts[0])

const servers = Array.from(
  hosts,
  (host, index): Server =>
    new Server({
      index,
      host: `127.0.1.${host}`,
      zone: zones.charAt(index),
      folder,
      tls: (scene === undefined ? plan.faults : [scene]).some(({ needsTls }) => needsTls === true)
        ? trusted
        : undefined,
      command: (server, setup) => [job.server, ...engine.serverArguments(server, setup, servers)]
    })
) as unknown as Servers

// Agents are what costs most, so only some seeds have one beside each server.
const needsZones =
  plan.faults.some((fault) => fault.needsZones === true) || (plan.firstStop === "zone" && servers.length === 3)
const withAgent = needsZones && !engine.hasZones ? servers : [servers[0]]

const timeline = new Timeline(join(folder, "timeline.log"))
timeline.note(`${job.server}, hosts ${hosts}, zones ${zones}, agents: ${withAgent.length}`)
const coterie = new Coterie(job.coterie, engine, servers, folder)
const parts = { engine, plan, servers, coterie, withAgent, untrusted, timeline }
await recordHistory(folder, () =>
  scene === undefined || job.scene === undefined
    ? runSeed(parts)
    : recordScene(parts, scene, { folder, to: job.scene.to }).then(() => null)
)
