import { describe, expect, it } from "vitest"

import { startCommand } from "../../../src/engines/etcd/core/startCommand.ts"

const commandFor = (flags: string, { from = "10.0.0.1", to = "10.0.0.4", port = 2379 } = {}) => {
  const n1 = { name: "n1", peerUrls: [`https://${from}:2380`], clientUrls: [`https://${from}:2379`] }
  const joiner = { name: "n4", peerUrl: `https://${to}:${port + 1}`, clientUrl: `https://${to}:${port}` }
  const { command, notes } = startCommand([n1], joiner, { ...n1, cmdline: ["etcd", ...flags.split(" ")] })
  return { command, listeners: command.filter((word) => word.startsWith("--listen")), notes: notes.join(" ") }
}

const kubeadm =
  "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379 --listen-metrics-urls http://127.0.0.1:2381 --listen-peer-urls=https://10.0.0.1:2380"

describe("the command of a new etcd member", () => {
  it("has the listeners of a member that runs, at its own address", () => {
    expect(commandFor(kubeadm).listeners).toEqual([
      "--listen-peer-urls=https://10.0.0.4:2380",
      "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.4:2379",
      "--listen-metrics-urls=http://127.0.0.1:2381"
    ])
  })

  it("leaves out, and names, a listener that is taken on its machine", () => {
    const { listeners, notes } = commandFor(kubeadm, { to: "10.0.0.1", port: 2479 })
    expect(listeners).toEqual([
      "--listen-peer-urls=https://10.0.0.1:2480",
      "--listen-client-urls=https://127.0.0.1:2479,https://10.0.0.1:2479"
    ])
    expect(notes).toContain("n1 also listens at http://127.0.0.1:2381")
  })

  it("listens on all addresses, and only there, if it advertises a name", () => {
    expect(commandFor(kubeadm, { from: "n1.example", to: "n4.example" }).listeners.slice(0, 2)).toEqual([
      "--listen-peer-urls=https://0.0.0.0:2380",
      "--listen-client-urls=https://0.0.0.0:2379"
    ])
  })

  it("copies TLS and the shared settings, and no other flag", () => {
    const { command, notes } = commandFor(
      `${kubeadm} --cert-file /pki/server.crt --peer-client-cert-auth=true --auto-tls=false --election-timeout=5000 --force-new-cluster --discovery-password=x`
    )
    expect(command.slice(command.indexOf("--initial-cluster-state=existing") + 1)).toEqual([
      "--cert-file=/pki/server.crt",
      "--peer-client-cert-auth",
      "--election-timeout=5000"
    ])
    expect(notes).toContain("It needs /pki/server.crt")
  })

  it("says what to add if the members are configured by a file", () => {
    expect(commandFor("--config-file etcd.yaml").notes).toContain("Add the TLS files and further listeners")
  })
})
