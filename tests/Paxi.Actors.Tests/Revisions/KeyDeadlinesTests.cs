using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

public sealed class KeyDeadlinesTests
{
    /// <summary>A gateway that finds no key stops its timer, and a renewal does not start it again.</summary>
    [Fact]
    public void Another_thread_never_finds_it_empty_while_its_only_key_is_renewed()
    {
        var (deadlines, key) = (new KeyDeadlines(maxDrift: 0), new ObjectKey("k"));
        var facts = new KeyMetadata(2, 2, 1, KeyLeases.NewId(TimeSpan.FromSeconds(1), 7));
        deadlines.Track(key, new KeyRecord(facts), null, TimeSpan.Zero, TimeSpan.Zero);
        var renewer = new Thread(() =>
        {
            for (var renewals = 1; renewals <= 100_000; renewals++)
            {
                deadlines.Track(key, new KeyRecord(facts, renewals), null, TimeSpan.Zero, TimeSpan.Zero);
            }
        });

        renewer.Start();
        var wasEmpty = false;
        while (renewer.IsAlive)
        {
            wasEmpty |= deadlines.IsEmpty;
        }

        Assert.False(wasEmpty);
    }
}
