/** The host on a file system whose writes hang. */
import { execFileSync, spawnSync } from "node:child_process"
import { mkdirSync } from "node:fs"

import { requireCapability } from "@coterie/tools-engines"
import { assert, it, onTestFinished } from "@effect/vitest"

import { temporaryFolder } from "../../temporaryFolder.ts"
import { holds, rqlite } from "./engines.ts"
import { failureOf, forTest, machine, until } from "./machine.ts"

it.skipIf(!rqlite.available || !requireCapability("root", "the host's disk").available)(
  "ends the replicas on a disk that hangs, keeps responding, and starts them when the disk is back",
  { timeout: 180_000 },
  async () => {
    const folder: string = await forTest(temporaryFolder)
    const image = `${folder}/image`
    const directory = `${folder}/disk`
    mkdirSync(directory)
    execFileSync("mkfs.ext4", ["-q", image, "200M"])
    execFileSync("mount", ["-o", "loop", image, directory])
    onTestFinished(() => void execFileSync("umount", ["--lazy", directory]))
    const node = await machine(rqlite, { host: { directory } })
    const thaw = () => spawnSync("fsfreeze", ["--unfreeze", directory])
    onTestFinished(async () => {
      thaw()
      for (const one of await node.host.list()) await node.host.stop(one)
    })
    // Their restarts could block all four of Node's threads for files.
    const replicas = await Promise.all(["a", "b", "c", "d"].map((name) => node.found(name)))
    await rqlite.write(replicas[0], "a")
    execFileSync("fsfreeze", ["--freeze", directory])
    assert.match(await failureOf(node.host.disk()), /has not completed a write for 30 s/)
    for (const { url } of replicas)
      await until(`${url} is down`, () => failureOf(fetch(`${url}/readyz`, { signal: AbortSignal.timeout(1000) })))
    assert.lengthOf(await node.host.list(), 4)
    thaw()
    await holds(rqlite, replicas[0], ["a"])
  }
)
