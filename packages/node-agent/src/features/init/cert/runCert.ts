/** The subcommands of `coterie cert`. */
import { X509Certificate } from "node:crypto"
import { lstat, realpath, stat } from "node:fs/promises"
import { dirname, join } from "node:path"

import { listed, shellLine } from "@coterie/election/rules"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Option, Schema } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { readArmoured } from "../../../config/files/readArmoured.ts"
import { isGroupName } from "../../../core/isGroupName.ts"
import { attempt } from "../../../system/attempt.ts"
import { hostIn, usage } from "../checkInput.ts"
import { bare } from "../findMembers.ts"
import { type NewFile, writeAll } from "../writeAll.ts"
import { certify, keyFile, machineHolder, newCa, newPair, readCa, readCertificates } from "./issue.ts"
import { isOfMachine, isPlatformCa, isPlatformDirectory, namesPlatformCa } from "./platformCa.ts"
import { type Ca, type Holder, holderNamed, holderOf, hostsOf, newKey, withHosts } from "./x509.ts"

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

export const createCa = Effect.fnUntraced(function* ({ days, folder }: Wanted) {
  const { files } = yield* newCa(folder, yield* isPlatformDirectory(folder), days)
  yield* create(files, "to replace a CA, move its files away first")
})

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

interface WantedClient extends Wanted {
  readonly name: string
  readonly group: Option.Option<string>
  readonly opensAll: boolean
  readonly isAnonymous: boolean
}

export const createClient = Effect.fnUntraced(function* (wanted: WantedClient) {
  const { days, folder, group, isAnonymous, name, opensAll } = wanted
  const holder = holderNamed(name, isAnonymous ? "O" : "CN")
  if (Option.isSome(group)) return yield* createForGroup(group.value, holder, wanted)
  const ca = yield* readCa(folder)
  const caFile = join(folder, "ca.pem")
  const isPlatform = yield* isPlatformCa(folder, ca.certificate)
  if (isPlatform && !opensAll)
    return yield* usage(
      `${caFile} is the platform's CA, whose certificates can read and delete the data of every group; add --group NAME to open only one, or --all-groups`
    )
  yield* create(yield* newPair(ca, holder, join(folder, name), days))
  yield* note(
    printable(
      isPlatform
        ? "it opens every group, so give it to no tenant"
        : `it opens each group that has ${caFile} as its --client-ca, and every group if that is the platform's CA`
    )
  )
})

/** Engines admit a client by its CA alone, so the group needs a CA of its own. */
const createForGroup = Effect.fnUntraced(function* (
  group: string,
  holder: Holder,
  { days, folder, name, opensAll }: WantedClient
) {
  if (opensAll) return yield* usage("give either --group or --all-groups")
  if (!isGroupName(group))
    return yield* usage(`--group needs a group's name, such as acme-1, not ${JSON.stringify(group)}`)
  const directory = join(folder, group)
  const caFile = join(directory, "ca.pem")
  const elsewhere = "choose another --folder"
  if (name === "ca") return yield* usage("ca.pem and ca.key are the files of the CA; choose another name")
  if (yield* isPlatformDirectory(directory))
    return yield* usage(`${directory} has the files of a machine or a platform; ${elsewhere}`)
  const isNew = yield* Effect.isFailure(Effect.tryPromise(() => lstat(caFile)))
  const ca = isNew ? yield* newCa(directory, false) : { ...(yield* readCa(directory)), files: [] }
  const platform = yield* Effect.orElseSucceed(readCertificates(join(folder, "ca.pem")), () => [])
  if (platform.some((one) => ca.certificate.verify(one.publicKey)) || (yield* isPlatformCa(directory, ca.certificate)))
    return yield* usage(`${caFile} is the platform's CA or was signed by it, so it opens every group; ${elsewhere}`)
  yield* create([...ca.files, ...(yield* newPair(ca, holder, join(directory, name), days))])
  const flag = shellLine(["--client-ca", caFile])
  yield* note(
    [
      `it opens only a group that trusts ${caFile}${isNew ? ". To set that up:" : `. If ${group} does not yet:`}`,
      `  a new group:       coterie group create ${group} ${flag}`,
      `  an existing group: coterie group set ${group} ${flag} && coterie restart`,
      "group set replaces any other CA of the group, whose clients are then refused"
    ]
      .map(printable)
      .join("\n")
  )
})

interface Renewal extends WithHosts {
  readonly paths: ReadonlyArray<string>
  readonly replacesKey: boolean
  readonly opensAll: boolean
}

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

/** Whether the certificate is a machine's, or is from the platform's current or former CA. */
const opensAllAlready = Effect.fnUntraced(function* (old: X509Certificate, path: string, folder: string) {
  if (isOfMachine(path, old) || namesPlatformCa(old.issuer)) return true
  const trusted = yield* Effect.mapError(readCertificates(join(folder, "ca.pem")), usage)
  return trusted.some(({ publicKey }) => old.verify(publicKey))
})

const renewed = Effect.fnUntraced(function* (ca: Ca, path: string, wanted: Renewal) {
  const { days, folder, hosts, opensAll, replacesKey } = wanted
  const [old] = yield* Effect.mapError(readCertificates(path), usage)
  if (old.ca) return yield* usage(`${path} is a CA, which is never overwritten; coterie cert ca creates another`)
  if ((yield* textOf(path)).includes("PRIVATE KEY"))
    return yield* usage(`${path} also holds a key; move that to a file of its own`)
  if (!opensAll && (yield* isPlatformCa(folder, ca.certificate)) && !(yield* opensAllAlready(old, path, folder)))
    return yield* usage(
      `another CA has issued ${path}, and with the platform's CA it would open every group; name its own CA, as in --folder ${dirname(path) === "." ? "GROUP" : dirname(path)}, or add --all-groups`
    )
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
