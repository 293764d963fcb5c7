// Package figures has what `./dev bench` and `./dev swap` share: it measures processes, and formats and draws the
// results.
package figures

import (
	"fmt"
	"math"
	"slices"
	"strconv"
)

// Median is 0 for no values.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}

// Number formats a figure with about three significant digits, and with commas between thousands.
func Number(value float64) string {
	switch {
	case value < 0:
		return "-" + Number(-value)
	case value == math.Trunc(value) || value >= 99.95:
		text := strconv.FormatFloat(value, 'f', 0, 64)
		for i := len(text) - 3; i > 0; i -= 3 {
			text = text[:i] + "," + text[i:]
		}
		return text
	case value >= 9.995:
		return fmt.Sprintf("%.1f", value)
	}
	return fmt.Sprintf("%.2f", value)
}
