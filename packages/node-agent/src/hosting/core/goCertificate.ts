/**
 * Finds the certificates that OpenSSL reads and Go does not. etcd exits if its CA file holds one, and rqlite skips it.
 * The checks follow `crypto/x509/parser.go` of Go 1.26.
 */
import { type Element, elementsIn, hexOf, isStrict, partsOf, tags, textOf } from "./der.ts"

/** Given only if nothing else is wrong. Go took such a certificate before 1.23, and still does on request. */
export const negativeSerial = "its serial number is negative"

/** Why Go cannot parse a certificate that OpenSSL has read, as a clause. */
export const whyGoRefuses = (der: Uint8Array): string | undefined => {
  const [certificate] = elementsIn(der) ?? []
  if (certificate === undefined || !isStrict(certificate)) return "it is not encoded in strict DER"
  const [signed, outerAlgorithm] = partsOf(certificate)
  const fields = partsOf(signed)
  const hasVersion = fields[0]?.tag === 0xa0
  const [serial, algorithm, issuer, validity, subject, key, ...rest] = fields.slice(hasVersion ? 1 : 0)
  if (hasVersion && !/^0[012]$/.test(hexOf(partsOf(fields[0])[0]))) return "its version is unknown"
  if (!isSmallOid(partsOf(algorithm)[0]) || !isSmallOid(partsOf(partsOf(key)[0])[0]))
    return "it has an unknown algorithm"
  if (hexOf(algorithm) !== hexOf(outerAlgorithm)) return "it names two different signature algorithms"
  if (!isName(issuer) || !isName(subject)) return "its subject or issuer has a malformed or unsupported string"
  if (!partsOf(validity).every(isTime)) return "its dates are malformed"
  const problem = keyProblem(key) ?? extensionsProblem(extensionsIn(rest))
  return problem ?? (isNegative(serial) ? negativeSerial : undefined)
}

/** Whether one of its policies has an OID that Go reads only since 1.22. Engines of earlier builds are still in use. */
export const hasLargePolicy = (der: Uint8Array): boolean =>
  extensionsIn(partsOf(partsOf(elementsIn(der)?.[0])[0]))
    .map(partsOf)
    .filter(([id]) => hexOf(id) === policiesOid)
    .flatMap((extension) => partsOf(partsOf(extension.at(-1))[0]))
    .some((policy) => !isSmallOid(partsOf(policy)[0]))

const policiesOid = "551d20"

const extensionsIn = (fields: ReadonlyArray<Element>): ReadonlyArray<Element> =>
  partsOf(partsOf(fields.find(({ tag }) => tag === 0xa3))[0])

const isNegative = (integer: Element | undefined): boolean => (integer?.body[0] ?? 0) >= 0x80

/** Except in policies, Go takes no OID with a number above 31 bits, such as a UUID below 2.25. */
const isSmallOid = (oid: Element | undefined): boolean =>
  oid?.tag === tags.oid && /^((8[1-7]([89a-f].){3}|([89a-f].){0,3})[0-7].)+$/.test(hexOf(oid))

const isAscii = ({ body }: Element): boolean => body.every((byte) => byte < 0x80)

/** By tag: UTF8String, NumericString, PrintableString, T61String, IA5String and BMPString. */
const stringChecks: Readonly<Record<number, (value: Element) => boolean>> = {
  // OpenSSL has checked the encoding.
  12: () => true,
  18: (value) => /^[\d ]*$/.test(textOf(value)),
  19: (value) => /^[a-zA-Z\d'()+,./ :=?*&-]*$/.test(textOf(value)),
  20: () => true,
  22: isAscii,
  30: (value) => /^((?!d[89a-f]|fd[de]|fff[ef]).{4})*$/.test(hexOf(value))
}

const isName = (name: Element | undefined): boolean =>
  partsOf(name)
    .flatMap(partsOf)
    .map(partsOf)
    .every(([type, value]) => isSmallOid(type) && value !== undefined && stringChecks[value.tag]?.(value) === true)

/** A UTCTime may lack its seconds, and a GeneralizedTime has a year of four digits. */
const isTime = (time: Element): boolean => {
  const pattern = time.tag === 23 ? /^\d\d(\d{8}|\d{10})(Z|[+-](?!0000)\d{4})$/ : /^\d{4}(\d{10})(Z|[+-](?!0000)\d{4})$/
  return /^(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])([01]\d|2[0-3])([0-5]\d)+$/.test(pattern.exec(textOf(time))?.[1] ?? "")
}

/** P-224, P-256, P-384 and P-521. */
const curves = new Set(["2b81040021", "2a8648ce3d030107", "2b81040022", "2b81040023"])

const keyTypes = { rsa: "2a864886f70d010101", ecdsa: "2a8648ce3d0201", dsa: "2a8648ce380401" }

/** Go leaves a key of an unknown type unread. */
const keyProblem = (info: Element | undefined): string | undefined => {
  const [algorithm, key] = partsOf(info)
  const [type, parameters] = partsOf(algorithm)
  if (hexOf(type) === keyTypes.ecdsa) {
    if (parameters?.tag !== tags.oid || !curves.has(hexOf(parameters)))
      return "its key is not on one of the named curves P-224, P-256, P-384 and P-521"
    return hexOf(key).startsWith("0004") ? undefined : "its public key is compressed"
  }
  if (hexOf(type) === keyTypes.dsa) return partsOf(parameters).length === 3 ? undefined : "its DSA key is malformed"
  if (hexOf(type) !== keyTypes.rsa) return undefined
  const [pair] = (key && elementsIn(key.body.subarray(1))) ?? []
  const numbers = pair?.tag === tags.sequence ? partsOf(pair) : []
  const isSound =
    parameters?.tag === tags.null &&
    numbers.every((one) => one.tag === tags.integer && isStrict(one) && !isNegative(one))
  return isSound && (numbers[1]?.body.length ?? Infinity) <= 8 ? undefined : "its RSA key is malformed"
}

/** Printable labels, of which none is empty. */
const isDomain = (text: string): boolean => /^([!-\-/-~]+(\.[!-\-/-~]+)*)?$/.test(text)

const isHost = (one: string): boolean => /^([\w.~!$&'()*+,;=-]*|\[[\da-f:.]+])(:\d*)?$/i.test(one) && isDomain(one)

const isUri = (text: string): boolean => {
  const [, scheme, host] = /^(?:([^:/?#]*):)?(?:\/\/(?:[\w.~!$&'()*+,;=:%@-]*@)?([^/?#]*))?/.exec(text) ?? []
  return (
    /^[ -~]*$/.test(text) &&
    !/%(?![\da-f]{2})/i.test(text.replace(/\?[^#]*/, "")) &&
    /^[a-z][a-z\d+.-]*$/i.test(scheme ?? "none") &&
    isHost(host ?? "")
  )
}

const nameTags = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 }

const isAlternativeName = (name: Element): boolean => {
  if (name.tag === nameTags.ip) return [4, 16].includes(name.body.length)
  if (name.tag === nameTags.uri) return isUri(textOf(name))
  return ![nameTags.email, nameTags.dns].includes(name.tag) || isAscii(name)
}

const isConstraint = (name: Element | undefined): boolean => {
  if (name === undefined) return false
  const { body, tag } = name
  const text = textOf(name)
  if (tag === nameTags.ip) return [8, 32].includes(body.length) && /^f*[8ce]?0*$/.test(hexOf(name).slice(body.length))
  if (tag === nameTags.email && text.includes("@"))
    return /^[\w!#$%&'*+/=?^`{|}~-]+(\.[\w!#$%&'*+/=?^`{|}~-]+)*@/.test(text) && isDomain(text.replace(/^.*?@/, ""))
  if (tag === nameTags.uri && /^(\d+(\.\d+){3}|[\da-f.]*:[\da-f.]*:[\da-f:.]*)$/i.test(text)) return false
  return ![nameTags.email, nameTags.dns, nameTags.uri].includes(tag) || isDomain(text.replace(/^\.(?=.)/, ""))
}

const listOf =
  (isItem: (item: Element) => boolean) =>
  (value: Element): boolean =>
    value.tag === tags.sequence && partsOf(value).every(isItem)

const startsWithOid = (item: Element): boolean => item.tag === tags.sequence && partsOf(item)[0]?.tag === tags.oid

const isSmall = ({ body }: Element): boolean => body.length <= 8

const isDistinct = (words: ReadonlyArray<string>): boolean => new Set(words).size === words.length

const hasConstraints = (value: Element): boolean => {
  const subtrees = partsOf(value).flatMap(partsOf)
  return subtrees.length > 0 && subtrees.every((subtree) => isConstraint(partsOf(subtree)[0]))
}

/** Go reads only a full name, and not one that is relative to the CRL's issuer. */
const isDistributionPoint = (point: Element): boolean => {
  const [name] = partsOf(point)
  return point.tag === tags.sequence && (name?.tag !== 0xa0 || partsOf(name)[0]?.tag === 0xa0)
}

const arePolicies = (value: Element): boolean =>
  listOf(startsWithOid)(value) && isDistinct(partsOf(value).map((policy) => hexOf(partsOf(policy)[0])))

type Extension = readonly [name: string, isSound: (value: Element) => boolean, mayBeCritical?: false]

/** Those that Go reads, by their OID. */
const knownExtensions: Readonly<Record<string, Extension>> = {
  "551d0e": ["subjectKeyIdentifier", ({ tag }) => tag === tags.octets, false],
  "551d0f": ["keyUsage", ({ tag }) => tag === tags.bits],
  "551d11": ["subjectAltName", listOf(isAlternativeName)],
  "551d13": ["basicConstraints", listOf((item) => item.tag !== tags.integer || (isSmall(item) && !isNegative(item)))],
  "551d1e": ["nameConstraints", hasConstraints],
  "551d1f": ["crlDistributionPoints", listOf(isDistributionPoint)],
  [policiesOid]: ["certificatePolicies", arePolicies],
  "551d21": ["policyMappings", listOf((pair) => startsWithOid(pair) && partsOf(pair)[1]?.tag === tags.oid)],
  "551d23": ["authorityKeyIdentifier", listOf(() => true), false],
  "551d24": ["policyConstraints", listOf((item) => isSmall(item) && isStrict({ ...item, tag: tags.integer }))],
  "551d25": ["extendedKeyUsage", listOf(isSmallOid)],
  "551d36": ["inhibitAnyPolicy", (value) => value.tag === tags.integer && isSmall(value)],
  "2b06010505070101": [
    "authorityInfoAccess",
    listOf((item) => startsWithOid(item) && isSmallOid(partsOf(item)[0])),
    false
  ]
}

const extensionsProblem = (extensions: ReadonlyArray<Element>): string | undefined => {
  const all = extensions.map(partsOf)
  if (!isDistinct(all.map(([id]) => hexOf(id)))) return "it has an extension twice"
  if (!all.every(([id]) => isSmallOid(id))) return "the OID of one of its extensions has too large a number"
  for (const [id, ...rest] of all) {
    const [name, isSound, mayBeCritical] = knownExtensions[hexOf(id)] ?? []
    if (isSound === undefined) continue
    if (mayBeCritical === false && rest.length > 1 && hexOf(rest[0]) === "ff") return `its ${name} is marked critical`
    const [value] = partsOf(rest.at(-1))
    if (value === undefined || !isStrict(value) || !isSound(value)) return `its ${name} is malformed`
  }
  return undefined
}
