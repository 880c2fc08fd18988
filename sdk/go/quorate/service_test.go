package quorate

import (
	"slices"
	"testing"
)

func TestServiceIsSplitLikeAShellLine(t *testing.T) {
	service, err := ServiceOf(Args{"service": ` 'a\b' "c\"d\\e\f" g\ h '' x={verb}`})
	if argv := service.Argv("stop"); err != nil || !slices.Equal(argv, []string{`a\b`, `c"d\e\f`, "g h", "", "x=stop"}) {
		t.Error(argv, err)
	}
}

func TestInvalidServiceIsRefused(t *testing.T) {
	for _, line := range []string{"cassandra", "", "'a {verb}", `{verb} \`} {
		if _, err := ServiceOf(Args{"service": line}); err == nil {
			t.Error(line)
		}
	}
}
