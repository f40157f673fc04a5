import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { eventually } from "./AgentProcess.ts"
import { onPlatform } from "./initializedPlatform.ts"

// With accounts and a certificate that has a CommonName, the agents must use gRPC.
it.live.skipIf(!requireEngine("etcd", "a full quota").available)(
  "a full tenant blocks no restart, and accepts writes again once it has deleted most keys",
  () =>
    onPlatform("etcd", async ({ coterie, etcdctl, processes, says, setFlag }) => {
      await setFlag("--quota-backend-bytes=12000000", "--auto-compaction-retention=2s", "--bcrypt-cost=4")
      await coterie("group create small")
      const at = `--endpoints ${(await coterie("group address small")).trim()}`
      for (const line of ["user add root:secret", "auth enable"]) etcdctl(`${at} ${line}`)
      const tenant = async (line: string, input = "") =>
        String(etcdctl(`${at} --dial-timeout 20s --command-timeout 20s --user root:secret ${line}`, input))
      // Larger values can leave so many free pages that a defragmentation alone makes room.
      const put = (key: string) => tenant(`put ${key}`, "x".repeat(100_000)).catch(String)
      await coterie("group delete acme --yes")
      assert.match(await put("kept"), /^OK/)
      for (let serial = 0; !/space exceeded/.test(await put(`bulk/${serial}`)); serial++) assert.isBelow(serial, 200)

      await says("status", /group small: etcd refuses writes/)
      await setFlag("--quota-backend-bytes=12000001")
      const before = processes()
      await coterie("restart n2")
      assert.notStrictEqual(processes().n2, before.n2)
      assert.match(await put("more"), /space exceeded/)

      await tenant("del --prefix bulk/")
      await eventually(
        () => put("more"),
        (said) => said.startsWith("OK")
      )
      assert.match(await tenant("get kept --keys-only"), /^kept/)
    }),
  400_000
)
