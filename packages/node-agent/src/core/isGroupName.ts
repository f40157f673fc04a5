/** The name of a platform's group is a DNS label, so that it fits into paths, flags and host names. */
export const isGroupName = (name: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(name)
