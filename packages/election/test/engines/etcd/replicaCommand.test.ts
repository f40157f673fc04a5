import { describe, expect, it } from "vitest"

import { flagNamesOf, replicaCommand } from "../../../src/engines/etcd/core/replicaCommand.ts"

const planFor = (flags: string, host = "10.0.0.4") => {
  const n1 = { name: "n1", peerUrls: ["http://10.0.0.1:2380"], clientUrls: ["http://10.0.0.1:2379"] }
  const joiner = { name: "n4", peerUrl: `http://${host}:2480`, clientUrl: `http://${host}:2479` }
  const plan = replicaCommand([n1], joiner, [{ ...n1, cmdline: ["etcd", ...flags.split(" ")] }])
  return {
    copied: plan.flags?.map(({ argument, kind }) => `${argument} ${kind}`),
    listens: plan.command.filter((word) => word.startsWith("--listen")),
    leftOut: plan.listeners
  }
}

describe("a new etcd replica", () => {
  it("gets every shared flag, however it is written", () =>
    expect(
      planFor("--quota-backend-bytes -1 -snapshot-count=5 --enable-pprof --pre-vote=false --new-flag x").copied
    ).toEqual([
      "--quota-backend-bytes=-1 basic",
      "--snapshot-count=5 other",
      "--enable-pprof other",
      "--pre-vote=false other",
      "--new-flag=x other"
    ]))

  it("gets no flag of one member, and none that bootstraps or forces", () =>
    expect(
      planFor(
        "--name n1 --data-dir d --wal-dir=w --config-file c --advertise-client-urls u --initial-advertise-peer-urls u --initial-cluster-token t --initial-cluster-state new --discovery-password -secret --discovery-insecure-transport --log-outputs f --enable-log-rotation --log-rotation-config-json {} --force-new-cluster --initial-election-tick-advance=false"
      ).copied
    ).toEqual(["--initial-election-tick-advance=false other"]))

  it("listens only at its own two addresses, and the other listeners are named", () => {
    const flags =
      "--listen-client-urls=http://127.0.0.1:2379,http://10.0.0.1:2379 --listen-metrics-urls http://10.0.0.1:2381 --listen-client-http-urls=http://10.0.0.1:2382"
    const leftOut = ["the further URLs of --listen-client-urls", "--listen-metrics-urls", "--listen-client-http-urls"]
    expect(planFor(flags)).toEqual({
      copied: [],
      listens: ["--listen-peer-urls=http://10.0.0.4:2480", "--listen-client-urls=http://10.0.0.4:2479"],
      leftOut
    })
    expect(flagNamesOf(["etcd", ...flags.split(" ")])).toEqual(leftOut)
  })

  it("listens on all addresses at its own port if the voters do, unless it is on loopback", () => {
    const flags = "--listen-client-urls=http://0.0.0.0:2379"
    expect(planFor(flags).listens).toEqual([
      "--listen-peer-urls=http://10.0.0.4:2480",
      "--listen-client-urls=http://0.0.0.0:2479"
    ])
    expect(planFor(flags, "127.0.0.4").listens).toContain("--listen-client-urls=http://127.0.0.4:2479")
  })
})
