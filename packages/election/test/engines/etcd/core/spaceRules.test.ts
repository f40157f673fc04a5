import { assert, describe, it } from "@effect/vitest"

import type { EtcdState } from "../../../../src/engines/etcd/EtcdSurvey.ts"
import { everywhere, recordedEtcd, withMetrics, withStatus } from "../../../support/recordedEtcd.ts"

describe.for(["etcd-3.4", "etcd-3.7"])("on recorded answers of %s", (version) => {
  const { alarms, read, sizeBytes, usedBytes } = recordedEtcd(version)
  const commandOf = (...given: Parameters<typeof read>) => read(...given).findings[0]?.command

  it("gives a command for NOSPACE only where it is enough, and runs as it stands", () => {
    const fragmented = {
      ...everywhere(withStatus({ alarms })),
      n1: withStatus({ alarms, sizeBytes, usedBytes })
    }
    assert.match(
      commandOf(fragmented) ?? "",
      /^etcdctl --endpoints=http:\/\/127.0.0.1:2379 defrag && etcdctl \S+ alarm disarm$/
    )
    assert.isUndefined(commandOf(fragmented, true))
    assert.isUndefined(commandOf({ ...fragmented, n3: "refused" }))
    assert.isUndefined(commandOf({ ...fragmented, n1: withStatus({ alarms, sizeBytes, usedBytes: sizeBytes }) }))
  })

  it.each([
    [0.1, false],
    [0.6, true]
  ])("warns that NOSPACE will return after defragmenting %d of the quota: %s", (share, isWarned) => {
    const full = withStatus({ alarms, sizeBytes: 2 ** 20, usedBytes: share * 2 ** 20 })
    const [finding] = read(everywhere((state) => withMetrics({ quotaBytes: 2 ** 20 })(full(state)))).findings
    assert.strictEqual(finding?.remedy?.includes("compact"), isWarned)
    assert.include(finding?.command, "defrag")
  })

  const withQuota = (mebibytes: number) => (state: EtcdState) =>
    withMetrics({ quotaBytes: mebibytes * 2 ** 20 })(
      withStatus({ alarms, sizeBytes: 2 ** 22, usedBytes: 2 ** 22 })(state)
    )
  const remedyBeside = (others: number) =>
    read({ ...everywhere(withQuota(others)), n1: withQuota(2) }).findings[0]?.remedy ?? ""

  it("tells a member whose quota is smaller than the others' from a cluster that is full", () => {
    assert.strictEqual(
      remedyBeside(8),
      "restart n1 with the larger --quota-backend-bytes of n2 and n3; then run etcdctl alarm disarm"
    )
    assert.match(remedyBeside(4), /^make room/)
  })

  it("says that the member that raised NOSPACE has been removed", () => {
    const { findings } = read(everywhere(withStatus({ alarms: [{ member: "abc", alarm: "NOSPACE" }] })))
    assert.include(findings[0]?.summary, "the former member abc")
  })
})
