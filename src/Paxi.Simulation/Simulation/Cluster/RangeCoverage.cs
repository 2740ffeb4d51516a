using Paxi.Actors;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Counts the keys that are created in ranges. Such a key gets an owner in a ballot that nobody has promised for it.
/// This is registered as a check only to observe the same events.
/// </summary>
internal sealed class RangeCoverage(Coverage coverage) : Check
{
    public const string Created = "keys created without phase 1";
    public const string CreatedAgain = "keys created without phase 1 after a sweep";
    public const string Contested = "keys created without phase 1 and led by another replica";
    public const string TakenOver = "ranges used by a second replica";

    private readonly HashSet<(string Log, Ballot Ballot)> _promised = [];
    private readonly Dictionary<string, ReplicaId> _creators = [];

    /// <summary>The last replica that has created a key without phase 1, by the key's first segment.</summary>
    private readonly Dictionary<string, ReplicaId> _holders = [];

    public override string Name => "range coverage";

    public override string Source => "spec/ranges.qnt";

    public override void Promised(ReplicaId replica, string log, Ballot ballot) => _promised.Add((log, ballot));

    public override void Led(ReplicaId replica, string log, Ballot ballot)
    {
        if (_creators.TryGetValue(log, out var creator) && creator != replica)
        {
            _creators.Remove(log);
            coverage[Contested]++;
        }

        if (_promised.Contains((log, ballot)))
        {
            return;
        }

        var folder = log.Split('/')[0];
        coverage[Created]++;
        coverage[CreatedAgain] += log.Contains('#', StringComparison.Ordinal) ? 1 : 0;
        coverage[TakenOver] += _holders.GetValueOrDefault(folder, replica) != replica ? 1 : 0;
        _creators[log] = _holders[folder] = replica;
    }
}
