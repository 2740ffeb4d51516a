using Paxi.TestKit.Checks;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>An HTTP watch reports each value of a counter, except after a reset or with a gap.</summary>
internal sealed class CounterWatchCheck : Check
{
    /// <summary>Null while the watch loads the state.</summary>
    private long? _last;

    public override string Name => "HTTP watches miss no change silently";

    public override string Source => "docs/reference/http-api.md, Watches";

    public void Received(string type, long value, bool hasGap)
    {
        if (type == "delete" || (type == "put" && _last is { } last && (hasGap ? value <= last : value != last + 1)))
        {
            Violate($"a {type} with the value {value} was reported after {_last}");
        }

        _last = type switch
        {
            "reset" => null,
            "put" => value,
            "ready" => _last ?? 0,
            _ => _last,
        };
    }
}
