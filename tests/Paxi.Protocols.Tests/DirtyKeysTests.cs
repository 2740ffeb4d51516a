using System.Runtime.ExceptionServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;
using Xunit;

namespace Paxi.Protocols.Tests;

public sealed class DirtyKeysTests
{
    [Fact]
    public void Commands_with_revisions_touch_everything_and_cost_no_exception()
    {
        var (dirty, thread, thrown) = (new DirtyKeys(new KeyValueStore()), Environment.CurrentManagedThreadId, 0);
        var (get, scan) = (Of(new Get("b")), Of(new Scan(KeyRange.Of("b"))));
        AppDomain.CurrentDomain.FirstChanceException += Count;
        try
        {
            // A scan tells the revision of the store, which a write of any key changes.
            dirty.Add(1, Of(new Set("a", "v"u8.ToArray())));
            Assert.Equal((false, true), (dirty.Touch(get, 0), dirty.Touch(scan, 0)));

            dirty.Add(2, Of(new Tick(0, TimeSpan.Zero)));
            dirty.Forget(1);
            Assert.Equal((true, true), (dirty.Touch(get, 1), dirty.Touch(scan, 1)));
            Assert.Equal((false, false), (dirty.Touch(get, 2), dirty.Touch(scan, 2)));
        }
        finally
        {
            AppDomain.CurrentDomain.FirstChanceException -= Count;
        }

        Assert.Equal(0, thrown);

        void Count(object? sender, FirstChanceExceptionEventArgs first)
        {
            if (Environment.CurrentManagedThreadId == thread)
            {
                thrown++;
            }
        }
    }

    private static Batch Of(Command command)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(command, body);
        return BatchWriter.Block(1, 1, [(1, body.ToArray())]);
    }
}
