/** The files of `init --platform` run real replicas with TLS, and `restart` rolls a changed profile over them. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { hosts, onPlatform } from "./initializedPlatform.ts"

it.live.skipIf(!requireEngine("etcd", "platform setup").available)(
  "a harmful profile stops after one node, and the fixed one reaches all replicas; status prints the commands for a lost account",
  () =>
    onPlatform("etcd", async ({ coterie, etcdctl, folder, processes, running, says, setFlag }) => {
      assert.include(await coterie("restart"), "nothing was restarted")
      const before = processes()
      await setFlag("--no-such-flag=1")
      await says("status", /profile of 3 replicas has changed/)
      assert.match(await coterie("restart --dry-run"), /3\. n\d\.\w+ \(acme\).*with the current profile/)
      assert.deepStrictEqual(processes(), before)
      assert.match(await coterie("restart", 1), /exited right after the restart|restart\(\) failed/)
      assert.lengthOf(
        Object.keys(hosts).filter((id) => processes()[id] === before[id]),
        2
      )

      await setFlag("--max-txn-ops=256")
      assert.match(await coterie("restart"), /\[3\/3\][^]*\nrestarted /)
      assert.lengthOf(running("--max-txn-ops=256"), 3)
      assert.include(await coterie("restart"), "nothing was restarted")
      await says("status", /^(?![^]*restart)/)

      const at = `--endpoints ${(await coterie("group address acme")).trim()}`
      for (const line of ["user add root:secret", "auth enable", "--user root:secret user delete coterie"])
        etcdctl(`${at} ${line}`)
      const status = await says("status", /cannot repair or move group acme/)
      const password = readFileSync(join(folder, "coterie.password"), "utf8").trim()
      for (const [, line] of status.matchAll(/etcdctl (--endpoints \S+ --user root user \S+ coterie(?: root)?)/g))
        etcdctl(line.replace("--user root", "$&:secret").replace("add coterie", `$&:${password}`))
      await says("status", /^(?![^]*cannot repair)/)
    }),
  300_000
)

it.live.skipIf(!requireEngine("rqlite", "platform setup").available)(
  "one node's replicas restart alone, and a further machine joins",
  () =>
    onPlatform("rqlite", async ({ begin, coterie, fileOf, folder, processes, running, says, setFlag }) => {
      await setFlag("-raft-snap=4096")
      await coterie("restart n2")
      assert.deepStrictEqual(running("-raft-snap=4096"), [processes().n2])

      await coterie(`join n4 --like ${fileOf("n1")} --host 127.0.0.5 --folder ${folder}`)
      await begin("n4")
      await says("status", /1 group on 4 nodes/)
    }),
  300_000
)
