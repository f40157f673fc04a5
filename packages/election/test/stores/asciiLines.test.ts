import { expect, it } from "vitest"

import { asciiLines } from "../../src/stores/asciiLines.ts"

const pem = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"

it.for([
  ["Notepad", Buffer.from(`\ufeff${pem.replaceAll("\n", "\r\n")}`)],
  ["PowerShell", Buffer.from(`\ufeff${pem}`, "utf16le")],
  ["a copy out of YAML", Buffer.from(`  ${pem.replaceAll("\n", " \n  ")}`)]
] as const)("a certificate from %s has its original text", ([, bytes]) => expect(asciiLines(bytes)).toBe(pem))
