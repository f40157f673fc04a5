/** What the scenes of etcd and rqlite share. */
import { execFileSync } from "node:child_process"
import { copyFileSync } from "node:fs"
import { join } from "node:path"

import type { Layout } from "../core/planSeed.ts"
import type { Servers } from "../Engine.ts"
import type { Server } from "../Server.ts"

/** Three members, each on its own host. */
export const threeHosts: Layout = { hosts: "123", zones: "abc" }

/** Replaces the cluster with a new one that has these flags. */
export const startAnew = async (
  servers: Servers,
  folder: string,
  flagsOf: (server: Server) => ReadonlyArray<string>
): Promise<void> => {
  await Promise.all(servers.map((server) => server.kill()))
  for (const server of servers) await server.start({ data: join(folder, `new-${server.name}`), flags: flagsOf(server) })
}

const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]

/** Makes a CA, and a peer certificate for each server. It names its own host, and the address from which it connects. */
export const issuePeerCertificates = (servers: Servers, folder: string) => {
  const filesOf = ({ name }: { readonly name: string }) => ({
    certificate: join(folder, `${name}.crt`),
    key: join(folder, `${name}.key`)
  })
  const issue = (name: string, ...more: ReadonlyArray<string>) => {
    const { certificate, key } = filesOf({ name })
    const output = ["-keyout", key, "-out", certificate, "-subj", `/CN=${name}`, "-days", "365"]
    execFileSync("openssl", ["req", "-x509", ...newKey, ...output, ...more], { stdio: "ignore" })
  }
  const ca = filesOf({ name: "ca" })
  issue("ca")
  for (const { host, name } of servers)
    issue(name, "-CA", ca.certificate, "-CAkey", ca.key, "-addext", `subjectAltName=IP:${host},IP:127.0.0.1`)
  const copy = (from: Server, to: Server) => {
    for (const part of ["certificate", "key"] as const) copyFileSync(filesOf(from)[part], filesOf(to)[part])
  }
  return { authority: ca.certificate, copy, filesOf }
}
