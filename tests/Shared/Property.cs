using CsCheck;

namespace Paxi.Tests;

/// <summary>Runs CsCheck generators from a fixed seed, so that every run checks the same cases.</summary>
internal static class Property
{
    private const int ShrinkSeconds = 3;

    /// <summary>
    /// Calls <paramref name="assert"/> on the calling thread for each case, and shrinks the first one that fails. The
    /// variable <c>CsCheck_Seed</c> replaces the fixed seed.
    /// </summary>
    /// <remarks>CsCheck's own seed fixes only the first case.</remarks>
    public static void ForAll<T>(this Gen<T> generator, int cases, Action<T> assert, Func<T, string>? print = null)
    {
        var random = Check.Seed is { } first ? PCG.Parse(first) : new PCG(1, 1);
        for (; cases > 0; cases--)
        {
            var seed = random.ToString();
            var value = generator.Generate(random, null, out _);
            try
            {
                assert(value);
            }
            catch (Exception)
            {
                // This throws with the smallest failing case, unless the failure does not repeat.
                generator.Sample(assert, seed: seed, time: ShrinkSeconds, threads: 1, print: print);
                throw;
            }
        }
    }

    /// <summary>Text of <paramref name="min"/> to <paramref name="max"/> of the given pieces.</summary>
    public static Gen<string> Text(string[] pieces, int min, int max) =>
        Gen.OneOf(pieces).Array[min, max].Select(static chosen => string.Concat(chosen));
}
