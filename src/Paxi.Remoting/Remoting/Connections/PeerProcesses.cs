using System.Net;

namespace Paxi.Actors.Remoting;

/// <summary>Whether a process runs on the journal with which its replica votes.</summary>
internal enum PeerJournal
{
    Unknown,
    Voting,

    /// <summary>The journal is empty, replaced or an old copy.</summary>
    Wrong,
}

/// <summary>
/// Combines what the transport knows of a peer's process with what the links know of its journal. An envelope has no
/// UID, so it counts for the process that connected last under its sender's name. The next envelope corrects the
/// effect of a late one. Thread-safe.
/// </summary>
internal sealed class PeerProcesses
{
    private const int MaxRemembered = 1024;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (int Uid, IPAddress Ip, PeerJournal Journal)> _latest = [];
    private readonly HashSet<(string Name, int Uid)> _withWrongJournal = [];

    public void OnConnected(string name, int uid, IPAddress ip)
    {
        lock (_lock)
        {
            if (_latest.Count + _withWrongJournal.Count >= MaxRemembered)
            {
                _latest.Clear();
                _withWrongJournal.Clear();
            }

            var isSame = _latest.TryGetValue(name, out var last) && last.Uid == uid;
            _latest[name] = (uid, ip, isSame ? last.Journal : PeerJournal.Unknown);
        }
    }

    public void OnEnvelope(string name, PeerJournal journal)
    {
        lock (_lock)
        {
            if (!_latest.TryGetValue(name, out var last))
            {
                return;
            }

            _latest[name] = last with { Journal = journal };
            if (journal == PeerJournal.Wrong)
            {
                _withWrongJournal.Add((name, last.Uid));
            }
            else if (journal == PeerJournal.Voting)
            {
                _withWrongJournal.Remove((name, last.Uid));
            }
        }
    }

    /// <summary>The process that connected last under that name; null unless it has the voting journal.</summary>
    public (int Uid, IPAddress Ip)? FindVoter(string name)
    {
        lock (_lock)
        {
            return _latest.GetValueOrDefault(name) is (var uid, var ip, PeerJournal.Voting) ? (uid, ip) : null;
        }
    }

    public bool HasWrongJournal(string name, int uid)
    {
        lock (_lock)
        {
            return _withWrongJournal.Contains((name, uid));
        }
    }
}
