/** A CA in a directory, and the files that it issues. Nothing here writes. */
import { type KeyObject, X509Certificate } from "node:crypto"
import { join } from "node:path"

import { Clock, DateTime, Effect } from "effect"

import { certificatesIn, privateKeyIn } from "../../../config/files/certificates.ts"
import { readArmoured } from "../../../config/files/readArmoured.ts"
import { usage } from "../checkInput.ts"
import type { NewFile } from "../writeAll.ts"
import { caDays, certificateDays } from "./lifetimes.ts"
import { type Ca, type Holder, holderNamed, newKey, sign, signCa, withHosts } from "./x509.ts"

const hourMillis = 3_600_000

const dateAt = (millis: number) => DateTime.toDateUtc(DateTime.makeUnsafe(millis))

/** It begins an hour ago, because another machine's clock may be behind. */
const periodOf = (days: number, latestMillis = Infinity) =>
  Effect.map(Clock.currentTimeMillis, (now) => ({
    notBefore: dateAt(now - hourMillis),
    notAfter: dateAt(Math.min(now + days * 24 * hourMillis, latestMillis))
  }))

export const keyFile = (path: string, key: KeyObject): NewFile => ({
  path,
  text: key.export({ type: "pkcs8", format: "pem" }),
  isSecret: true
})

export const newCa = Effect.fnUntraced(function* (folder: string, isForPlatform: boolean, days: number = caDays) {
  const key = newKey()
  const period = yield* periodOf(days)
  const text = yield* Effect.promise(() => signCa(key, period, isForPlatform))
  const files = [{ path: join(folder, "ca.pem"), text }, keyFile(join(folder, "ca.key"), key)]
  return { certificate: new X509Certificate(text), key, trusted: text, files }
})

const readPem = <A>(path: string, parse: (path: string, text: string) => Effect.Effect<A, string>) =>
  readArmoured(path).pipe(
    Effect.mapError((why) => `${path} ${why}`),
    Effect.flatMap((text) => parse(path, text))
  )

export const readCertificates = (path: string) => readPem(path, certificatesIn)

/** During a rotation `ca.pem` holds several CAs. The one that belongs to `ca.key` signs. */
export const readCa = Effect.fnUntraced(function* (folder: string) {
  const path = join(folder, "ca.pem")
  const keyPath = join(folder, "ca.key")
  const [all, key] = yield* Effect.mapError(
    Effect.all([readCertificates(path), readPem(keyPath, privateKeyIn)]),
    (why) => usage(`${why}; --folder must be the directory with ca.pem and ca.key`)
  )
  const now = yield* Clock.currentTimeMillis
  const fitting = all.filter((one) => one.ca && one.checkPrivateKey(key))
  if (fitting.length === 0) return yield* usage(`${keyPath} belongs to no CA in ${path}`)
  const unexpired = fitting.filter(({ validToDate }) => validToDate.getTime() > now)
  const certificate = unexpired.find(({ validFromDate }) => validFromDate.getTime() <= now)
  const replace = "move its two files away, and run coterie cert ca"
  if (unexpired[0] === undefined) return yield* usage(`the CA in ${path} has expired; ${replace}`)
  if (certificate === undefined)
    return yield* usage(
      `the CA in ${path} is not valid before ${unexpired[0].validFromDate.toISOString()}; if this machine's clock is right, replace the CA: ${replace}`
    )
  return { certificate, key, trusted: all.join("") }
})

/** No certificate outlives its CA. */
export const certify = Effect.fnUntraced(function* (ca: Ca, holder: Holder, key: KeyObject, days: number) {
  const period = yield* periodOf(days, ca.certificate.validToDate.getTime())
  return yield* Effect.tryPromise({
    try: () => sign(ca, holder, key, period),
    catch: (cause) => usage(`the CA cannot sign: ${String(cause)}`)
  })
})

/** A new key and its certificate, as `stem.key` and `stem.pem`. */
export const newPair = Effect.fnUntraced(function* (
  ca: Ca,
  holder: Holder,
  stem: string,
  days: number = certificateDays
) {
  const key = newKey()
  return [{ path: `${stem}.pem`, text: yield* certify(ca, holder, key, days) }, keyFile(`${stem}.key`, key)]
})

/** With the loopback names, commands work on the machine itself, and etcd accepts peers on that machine. */
export const machineHolder = (id: string, hosts: ReadonlyArray<string>): Holder =>
  withHosts(holderNamed(id), [...hosts, "localhost", "127.0.0.1"])
