/** The subcommands of `coterie cert`. */
import { X509Certificate } from "node:crypto"
import { realpath, stat } from "node:fs/promises"
import { join } from "node:path"

import { listed } from "@coterie/election/rules"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Schema } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { readArmoured } from "../../../config/files/readArmoured.ts"
import { attempt } from "../../../system/attempt.ts"
import { hostIn, usage } from "../checkInput.ts"
import { bare } from "../findMembers.ts"
import { type NewFile, writeAll } from "../writeAll.ts"
import { certify, keyFile, machineHolder, newCa, newPair, readCa, readCertificates } from "./issue.ts"
import { type Ca, holderNamed, holderOf, hostsOf, newKey, withHosts } from "./x509.ts"

const CertReport = Schema.Struct({
  schema: Schema.Literal("cert/v1"),
  certificates: Schema.Array(
    Schema.Struct({ file: Schema.String, hosts: Schema.Array(Schema.String), expiresAt: Schema.String })
  ),
  keys: Schema.Array(Schema.String)
})

interface Wanted {
  readonly folder: string
  readonly days: number
}

interface WithHosts extends Wanted {
  readonly hosts: ReadonlyArray<string>
}

const report = (files: ReadonlyArray<NewFile>) => {
  const keys = files.filter(({ isSecret }) => isSecret === true).map(({ path }) => path)
  const certificates = files
    .filter(({ isSecret }) => isSecret !== true)
    .map(({ path, text }) => {
      const certificate = new X509Certificate(text)
      return {
        file: path,
        hosts: hostsOf(holderOf(certificate)),
        expiresAt: certificate.validToDate.toISOString()
      }
    })
  return printReport(CertReport, { schema: "cert/v1", certificates, keys }, () => [
    ...certificates.map(({ expiresAt, file, hosts }) =>
      printable(
        `wrote ${file}, valid until ${expiresAt.slice(0, 10)}${hosts.length === 0 ? "" : ` for ${listed(hosts)}`}`
      )
    ),
    ...keys.map((file) => `wrote ${file}`)
  ])
}

const create = (files: ReadonlyArray<NewFile>, advice = "coterie cert renew renews a certificate") =>
  Effect.andThen(writeAll(files, advice), report(files))

/** A DNS name may begin with a wildcard. */
const checkHosts = (hosts: ReadonlyArray<string>) =>
  Effect.forEach(
    hosts.flatMap((list) => list.split(",")),
    (given) => {
      const wildcard = given.startsWith("*.") ? "*." : ""
      return Effect.map(hostIn(given.slice(wildcard.length)), (host) => wildcard + bare(host))
    }
  )

export const createCa = ({ days, folder }: Wanted) =>
  Effect.flatMap(newCa(folder, days), ({ files }) => create(files, "to replace a CA, move its files away first"))

export const createNode = Effect.fnUntraced(function* ({
  days,
  folder,
  hosts,
  name
}: WithHosts & { readonly name: string }) {
  if (hosts.length === 0) return yield* usage("a machine's certificate needs --host, with its address")
  const holder = machineHolder(name, yield* checkHosts(hosts))
  yield* create(yield* newPair(yield* readCa(folder), holder, join(folder, name, "node"), days))
})

export const createClient = Effect.fnUntraced(function* ({
  days,
  folder,
  isAnonymous,
  name
}: Wanted & { readonly name: string; readonly isAnonymous: boolean }) {
  const holder = holderNamed(name, isAnonymous ? "O" : "CN")
  yield* create(yield* newPair(yield* readCa(folder), holder, join(folder, name), days))
  yield* note(
    printable(
      `it opens each group that has ${join(folder, "ca.pem")} as its --client-ca, and every group if that is the platform's CA`
    )
  )
})

type Renewal = WithHosts & { readonly paths: ReadonlyArray<string>; readonly replacesKey: boolean }

/** Checks and signs all certificates before it replaces the first one. */
export const renew = Effect.fnUntraced(function* (wanted: Renewal) {
  const ca = yield* readCa(wanted.folder)
  const files = (yield* Effect.forEach(new Set(wanted.paths), (path) => renewed(ca, path, wanted))).flat()
  yield* Effect.forEach(files, replace).pipe(
    Effect.mapError(
      (why) =>
        new CliFailure({
          code: exitCode.internal,
          detail: `${why}; some files may be renewed, so run the command again`
        })
    ),
    Effect.uninterruptible
  )
  yield* report(files)
})

const replace = ({ isSecret = false, path, text }: NewFile) =>
  attempt(`write ${path}`, async () =>
    replaceFile(await realpath(path), text, isSecret ? 0o600 : (await stat(path)).mode & 0o777)
  )

const textOf = (path: string) => Effect.mapError(readArmoured(path), (why) => usage(`${path} ${why}`))

const renewed = Effect.fnUntraced(function* (ca: Ca, path: string, { days, folder, hosts, replacesKey }: Renewal) {
  const [old] = yield* Effect.mapError(readCertificates(path), usage)
  if (old.ca) return yield* usage(`${path} is a CA, which is never overwritten; coterie cert ca creates another`)
  if ((yield* textOf(path)).includes("PRIVATE KEY"))
    return yield* usage(`${path} also holds a key; move that to a file of its own`)
  const added = yield* checkHosts(hosts)
  // A name would let a client pose as a machine.
  const holder = withHosts(holderOf(old), old.subjectAltName === undefined ? [] : added)
  if (!replacesKey) return [{ path, text: yield* certify(ca, holder, old.publicKey, days) }]
  const key = newKey()
  const keyPath = path.replace(/(\.\w+)?$/, ".key")
  if ((yield* textOf(keyPath)) === (yield* textOf(join(folder, "ca.key"))))
    return yield* usage(`${keyPath} is the key of the CA, which is never overwritten`)
  return [{ path, text: yield* certify(ca, holder, key, days) }, keyFile(keyPath, key)]
})
