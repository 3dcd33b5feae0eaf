// Package bisect implements matrix bisect: it finds the commit that caused a regression. Each step is a comparison of
// package ab, which defines arm, pair and look.
package bisect
