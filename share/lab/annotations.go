package tester

// A solution may annotate the timeline of the lab's tester, which does not exist here.

func Annotate(tag, summary, details string)                             {}
func AnnotatePoint(tag, summary, details string)                        {}
func AnnotatePointColor(tag, summary, details, color string)            {}
func AnnotateInfo(summary, details string)                              {}
func AnnotateInfoInterval(start int64, summary, details string)         {}
func AnnotateInterval(tag string, start int64, summary, details string) {}
func AnnotateContinuous(tag, summary, details string)                   {}
func AnnotateContinuousColor(tag, summary, details, color string)       {}
func AnnotateContinuousEnd(tag string)                                  {}
func GetAnnotateTimestamp() int64                                       { return 0 }
