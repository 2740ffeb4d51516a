using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>4.1 copies the keys and asks for a vote, while names keep dying.</summary>
[Trait("Category", "medium")]
public sealed class WaitingJoinerTests : SweepScenario
{
    private const string Settings = $"{Eager}, epochs.change-timeout = 10s";

    private static readonly ReplicaId s_joiner = new(4, 1), s_partner = new(5, 1);

    private IReadOnlyList<ChangeEnded>? _answers;
    private int _names;

    private bool HasVote => Cluster.Epochs.Newest is { IsJoint: false } epoch && epoch.Voters.Contains(s_joiner);

    [Theory]
    [InlineData("a rule needs a zone that is down")]
    [InlineData("its partner does not start")]
    public void A_replica_that_cannot_get_a_vote_postpones_one_sweep(string cause)
    {
        StartWithKeys($$"""{{Settings}}, placement = [{ prefix = "carts/", fz = 0 }]""");
        ReplicaId[] newcomers = cause[0] == 'a' ? [s_joiner] : [s_joiner, s_partner];
        if (cause[0] == 'a')
        {
            Cluster.Node("3.1").Crash();
        }
        else
        {
            // A copy that ends within one interval reports no progress.
            IsLost = static (from, to, message) => from != "1.1" && to == "4.1" && message is Holdings;
        }

        Cluster.StartSpares();
        Churn(newcomers, () => BlockedBy("1.1").StartsWith("4.1 to copy", StringComparison.Ordinal));
        Churn(newcomers, () => Sweeps > 0);
        Churn(newcomers, () => Sweeps > 6);
        Assert.False(HasVote);
    }

    [Fact]
    public void A_copy_that_is_slower_than_the_sweeps_finishes_once_the_vote_is_possible()
    {
        StartWithKeys($"{Settings}, store.quota = 400k");

        // After the first sweep, the copy needs four seconds without another.
        var (sweeps, steps) = (0L, 0);
        IsLost = (_, to, message) => to == "4.1" && message is Holdings && steps < 80;
        Cluster.StartSpares();
        Churn([], () => Step() > 3);
        Churn([s_joiner], () => Step() > 0 && HasVote);

        long Step()
        {
            (sweeps, steps) = (Sweeps, Sweeps == sweeps && sweeps > 0 ? steps + 1 : 0);
            return Sweeps;
        }
    }

    [Fact]
    public void After_waiting_in_vain_for_an_expected_voter_the_sweeps_catch_up()
    {
        StartWithKeys(Settings);
        IsLost = static (_, to, message) => to == "4.1" && message is Holdings;
        Cluster.StartSpares();
        Churn([s_joiner], () => Sweeps > 0);
        Churn([s_joiner], () => Sweeps > 4);
        Heal();
        Churn([s_joiner], () => HasVote);
    }

    [Fact]
    public void A_copy_for_which_no_vote_is_requested_never_fills_the_store()
    {
        StartWithKeys("store.quota = 300k, sessions.result-retention = 1s");
        IsLost = static (_, to, message) => to == "4.1" && message is Holdings;
        Cluster.StartSpares();
        Pass(1);
        var client = Cluster.ClientAt("1.1");
        for (var name = 0; name < 200; name++)
        {
            var key = $"{name}".PadRight(500, '-');
            Done(client.Execute(new Set(key, Value())));
            Done(client.Execute(new Delete(key)));
            Pass(0.1);
        }
    }

    /// <summary>The copy of so many bytes reports progress.</summary>
    private void StartWithKeys(string settings)
    {
        Start(settings);
        var client = Cluster.ClientAt("1.1");
        for (var name = 0; name < 10; name++)
        {
            Done(client.Execute(new Set($"live/{name}", new byte[10_000])));
        }
    }

    private string BlockedBy(string at) => StatusOf(at).Find(WPaxosRoles.Sweeper, "blocked_by") ?? "";

    /// <summary>Deletes new names, and repeats the request for the votes whenever it has failed.</summary>
    private void Churn(ReplicaId[] newcomers, Func<bool> until)
    {
        var client = Cluster.ClientAt("1.1");
        Until(() =>
        {
            if (newcomers.Length > 0 && _answers is null or [_, ..] && _names % 10 == 0)
            {
                _answers = Cluster.ChangeMembers(Cluster.Replicas[0], [.. newcomers], []);
            }

            if (_names++ % 4 == 0)
            {
                client.Send(new Delete($"gone/{_names}"), static _ => { });
            }

            return until();
        });
    }
}
