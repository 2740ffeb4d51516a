using Akka.Dispatch;
using Paxi.TestKit.World;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// A starved processor, on which every message of every actor takes the same virtual time. As on a real replica, the
/// actors take turns, and each processes up to 100 messages in a row.
/// </summary>
internal sealed class SlowProcessor(SimulatedSystem system, TimeSpan cost)
{
    private const int Throughput = 100;

    private static readonly IRunnable s_nothing = new ActionRunnable(static () => { });

    private readonly Queue<IRunnable> _mailboxes = new();
    private IRunnable? _running;
    private bool _hasMore;
    private bool _isBusy;

    public void Start() => system.WrapRun = Enqueue;

    /// <summary>The system runs at full speed once the mailboxes that wait here have had their turn.</summary>
    public void Stop() => system.WrapRun = null;

    private IRunnable Enqueue(IRunnable mailbox)
    {
        if (mailbox == _running)
        {
            _hasMore = true;
            return s_nothing;
        }

        _mailboxes.Enqueue(mailbox);
        if (!_isBusy)
        {
            _isBusy = true;
            system.World.ScheduleOnce(TimeSpan.Zero, RunNext);
        }

        return s_nothing;
    }

    private void RunNext()
    {
        if (!_mailboxes.TryDequeue(out var mailbox))
        {
            _isBusy = false;
            return;
        }

        var messages = 0;
        _running = mailbox;
        do
        {
            _hasMore = false;
            mailbox.Run();
        }
        while (++messages < Throughput && _hasMore);

        _running = null;
        if (_hasMore)
        {
            _mailboxes.Enqueue(mailbox);
        }

        system.World.ScheduleOnce(messages * cost, RunNext);
    }
}
