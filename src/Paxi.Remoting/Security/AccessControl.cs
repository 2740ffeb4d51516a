using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Security;

/// <summary>
/// The access rules that are in effect on all ports of a replica. It reloads them, and ends the connections and calls
/// that the new rules do not allow. A reload never turns access control on or off. Thread-safe.
/// </summary>
/// <param name="inform">Logs a reload.</param>
/// <param name="warn">Logs why the files cannot be used.</param>
internal sealed class AccessControl(AccessRules initial, Action<string> inform, Action<string> warn) : Setup
{
    private readonly Lock _reloading = new();
    private readonly ConcurrentDictionary<Admission, byte> _admissions = new();
    private volatile Loaded _current = new(initial);
    private Loaded? _lastRead;
    private volatile string? _problem;
    private volatile bool _hasGivenMembersToAll = initial.Anonymous.May(Permissions.Members);

    /// <summary>Raised after new rules have taken effect.</summary>
    public event Action? Changed;

    public bool IsOn => initial.IsOn;

    public AccessRules Rules => _current.Rules;

    /// <summary>
    /// Whether every caller with the permission <c>members</c> is a user who was given it by name. A reload can only
    /// make this false, because a request that the previous rules have admitted may still be running.
    /// </summary>
    public bool AuthenticatesOperators => !_hasGivenMembersToAll;

    /// <summary>The <see cref="AccessRules.SecretHash"/> of the current rules; 0 without access control.</summary>
    public ulong SecretHash => _current.Hash;

    public ClusterProtection Protection { get; } = new(initial.IsOn);

    public ReplicaAdmission Replicas { get; } = new();

    /// <summary>Whether the files were unusable when they were last read, so that no change takes effect.</summary>
    public bool HasFailedReload => _problem is not null;

    /// <summary>Returns the certificate that this replica presents to its peers, or null.</summary>
    public Func<X509Certificate2?> OwnCertificate { get; set; } = static () => null;

    /// <summary>The token that this replica presents in place of that of its rules, or null.</summary>
    public string? FixedToken { get; init; }

    /// <summary>
    /// Applies a change once two consecutive calls have read it, because a file that is still being written may be
    /// valid. A call is skipped while another one waits for the disk.
    /// </summary>
    public void Poll()
    {
        if (IsOn && _reloading.TryEnter())
        {
            try
            {
                (var before, _lastRead) = (_lastRead, TryRead());
                if (_lastRead is { } read && read.IsSameAs(before) && !read.IsSameAs(_current))
                {
                    Apply(read);
                }
            }
            finally
            {
                _reloading.Exit();
            }
        }
    }

    /// <summary>Applies the files at once, and logs the result.</summary>
    public void Reload()
    {
        lock (_reloading)
        {
            _problem = null;
            if (!IsOn)
            {
                inform("no access rules to reload: access control is off, and enabling it needs a restart");
            }
            else if (TryRead() is { } read)
            {
                Apply(read);
            }
        }
    }

    /// <summary>Ends a connection or call when its caller loses a permission, until the result is disposed.</summary>
    /// <param name="needsExactRules">Whether to end it also when the caller gains one, so that it reconnects.</param>
    /// <param name="end">Called at most once, possibly before this method returns.</param>
    public IDisposable Track(Credential credential, Caller caller, bool needsExactRules, Action end)
    {
        var admission = new Admission(this, credential, caller, needsExactRules, end);
        _admissions.TryAdd(admission, 0);

        // The rules may have changed since the caller was identified.
        if (Rules != initial)
        {
            admission.Check();
        }

        return admission;
    }

    /// <summary>Why a peer with these rules would refuse this replica; null if it would not.</summary>
    private string? WhyLockedOut(AccessRules rules)
    {
        var token = FixedToken ?? rules.OwnToken;
        if (token is not null && rules.Identify(token, null)?.May(Permissions.Replicate) != true)
        {
            return "this replica's own token would lose the permission replicate; change that token first";
        }

        // A peer that dials sees only the certificate, which must not belong to another user even with a token.
        var holder = rules.Identify(null, OwnCertificate())!;
        return holder.May(Permissions.Replicate) || (token is not null && holder.Name == Caller.AnonymousName) ? null
            : "this replica's own certificate or token would lose the permission replicate; check the user of the "
                + "replicas, and keep the old name until the certificate is replaced";
    }

    private Loaded? TryRead()
    {
        string? problem;
        try
        {
            var rules = Rules.ReadAgain!();
            rules.RequireTokens();
            if ((problem = WhyUnsafe(rules)) is null)
            {
                _problem = null;
                return new Loaded(rules);
            }
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // A bad file must not stop the replica. Only Paxi's own messages are known to contain no secret.
            problem = fault is ConfigurationException ? fault.Message : $"reading failed with {fault.GetType().Name}";
        }

        if (_problem != problem)
        {
            _problem = problem;
            warn($"the previous access rules remain in effect: {problem}");
        }

        return null;
    }

    private string? WhyUnsafe(AccessRules next) =>
        !next.IsOn ? "the configuration has no paxi.access.users, and a reload cannot disable access control"
        : Rules.AdmitsReplicas && !next.AdmitsReplicas ? "no user would have the permission replicate"
        : WhyLockedOut(Rules) is null ? WhyLockedOut(next)
        : null;

    private void Apply(Loaded read)
    {
        _hasGivenMembersToAll |= read.Rules.Anonymous.May(Permissions.Members);
        Interlocked.Exchange(ref _current, read);
        foreach (var admission in _admissions.Keys)
        {
            admission.Check();
        }

        Changed?.Invoke();
        inform(read.Rules.ReadOnce.Count == 0 ? "reloaded the access rules"
            : $"reloaded only part of the access rules: a change of {string.Join(" or ", read.Rules.ReadOnce)} "
                + "needs a restart, because it was not read from a regular file");
    }

    private sealed class Loaded(AccessRules rules)
    {
        public AccessRules Rules { get; } = rules;

        public ulong Hash { get; } = rules.IsOn ? rules.SecretHash() : 0;

        public bool IsSameAs(Loaded? other) => Hash == other?.Hash && Rules.OwnToken == other.Rules.OwnToken;
    }

    private sealed class Admission(
        AccessControl control, Credential credential, Caller caller, bool needsExactRules, Action end) : IDisposable
    {
        /// <summary>Kestrel reuses the context of a request, so it must not be aborted after the disposal.</summary>
        private readonly Lock _ending = new();

        public void Check()
        {
            if (control.Rules.Identify(credential) is { } now && now.Includes(caller)
                && (!needsExactRules || caller.Includes(now)))
            {
                return;
            }

            lock (_ending)
            {
                if (control._admissions.TryRemove(this, out _))
                {
                    end();
                }
            }
        }

        public void Dispose()
        {
            lock (_ending)
            {
                control._admissions.TryRemove(this, out _);
            }
        }
    }
}
