/** For how many days a new CA and a new certificate are valid by default. */
export const caDays = 3650
export const certificateDays = 365
