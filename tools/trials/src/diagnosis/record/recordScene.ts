/** Arranges one scene on a new cluster, and saves what `coterie check` reads there. */
import { copyFileSync, existsSync, rmSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { demand, retry } from "../../harness/waiting.ts"
import { Client } from "../Client.ts"
import { names } from "../core/brokenDemands.ts"
import type { Scene } from "../Engine.ts"
import type { RunParts } from "../runSeed.ts"
import type { Server } from "../Server.ts"

/** As long as an agent has to name a fault. */
const namingMillis = 45_000

/**
 * Writes NAME.json. Where a member that is hurt still runs, it writes NAME.at-hurt.json from there too. Rejects if
 * `check` saves nothing.
 */
export const recordScene = async (
  { coterie, engine, servers, timeline, untrusted }: Omit<RunParts, "plan" | "withAgent">,
  { arrange, name }: Scene,
  { folder, to }: { readonly folder: string; readonly to: string }
): Promise<void> => {
  await Promise.all(servers.map((server) => server.start()))
  await retry(() => engine.prepare(servers))
  await retry(() => engine.settle(servers))
  demand(await new Client(engine.data, servers, timeline).worksWithin(60_000), "the client does not work")
  const { followers, leader } = await engine.roles(servers)
  const target = { servers, leader, follower: followers[0] as Server, untrusted }
  const { harm, ...way } = await arrange(target, folder)
  const running = servers.filter(({ isRunning }) => isRunning)
  const hurt = running.filter((server) => harm?.members.includes(server.name) === true)
  const entry = running.find((server) => !hurt.includes(server)) ?? running[0] ?? servers[0]
  // An older recording must not pass for a new one, so `check` writes to a file that does not exist yet.
  const fresh = join(folder, "recording.json")
  const save = async (at: Server, suffix: string) => {
    rmSync(fresh, { force: true })
    const verdict = await coterie.save(at, fresh, way)
    demand(existsSync(fresh), `check saved no recording: ${verdict.said}`)
    copyFileSync(fresh, join(to, `${name}${suffix}.json`))
    return verdict
  }

  for (const end = timeline.now() + namingMillis; timeline.now() < end; await pause(2000)) {
    const verdict = await save(entry, "")
    timeline.note(`check: ${verdict.said}`)
    if (harm === undefined || names({ ...verdict, source: "check" }, harm)) break
  }
  if (hurt[0] !== undefined && hurt[0] !== entry) await save(hurt[0], ".at-hurt")
}
